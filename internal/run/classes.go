package run

import (
	"time"

	"spillway/internal/observe/classes"
	"spillway/internal/observe/ledger"
	"spillway/internal/settings"
)

// addClasses adds the part that measures each message class, if there are any and messages are observed.
func (r *run) addClasses() error {
	l := &r.Profile.Load
	fullLedger, isObserved := r.ledger.(*ledger.Ledger)
	if len(l.Classes) == 0 || !isObserved {
		return nil
	}

	classOf := settings.ClassOf(l, r.id.Seed)
	r.classes = classes.New(classes.Config{
		Names: l.ClassNames(), ClassOf: classOf, Ledger: fullLedger.WithClasses(len(l.Classes), classOf, r.initialBacklog()),
		Tracker: r.tracker, Hidden: r.hiddenStages, BacklogStart: func() time.Duration { return time.Duration(r.backlog.start.Load()) },
	})

	r.parts = append(r.parts, r.classes)
	return nil
}
