package experiment

// addJournal makes the part that keeps the timeline of each message.
func (r *run) addJournal() error { return nil }
