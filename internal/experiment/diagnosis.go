package experiment

// addDiagnosis makes the part that names the defects of a user's service.
func (r *run) addDiagnosis() error { return nil }
