package drill

import (
	"strings"

	"spillway/internal/profile"
)

// withoutRedrive returns the profile of a drill whose parking lot is kept for inspection: without the redrive that would empty it, and without the
// thresholds that depend on the redrive, which it returns too.
func withoutRedrive(p *profile.Profile) (kept *profile.Profile, dropped []string) {
	if p.Redrive.Rate == 0 {
		return p, nil
	}
	changed := *p
	changed.Redrive.Rate, changed.Thresholds = 0, nil
	for _, t := range p.Thresholds {
		if strings.HasPrefix(t, "redrive.") || strings.HasPrefix(t, "messages.parked") {
			dropped = append(dropped, t)
		} else {
			changed.Thresholds = append(changed.Thresholds, t)
		}
	}
	return &changed, dropped
}

// noteKept says what --keep left out of a drill, and how to continue.
func (o *Outcome) noteKept(persistent bool, dropped []string) {
	switch {
	case !persistent:
		o.Notes = append(o.Notes, "not kept, as its servers end with it: start some that last with `spillway stack up --detach`, or give addresses")
	case len(dropped) > 0 && o.Folder != "":
		o.Notes = append(o.Notes, "not redriven, as it is kept, so not held to "+strings.Join(dropped, ", "),
			"to go on: spillway redrive "+profile.ShellWord(o.Folder)+" --dry-run")
	}
}
