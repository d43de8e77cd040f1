package drill

import (
	"strings"

	"spillway/internal/profile"
)

// withoutRedrive returns the profile of a drill whose parking queue is kept for inspection. It
// removes the redrive, which would empty the queue, and the thresholds that depend on it, which it
// returns as dropped.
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

// noteKept adds notes on the thresholds that --keep removed from a drill, and on how to redrive the
// parked messages.
func (o *Outcome) noteKept(persistent bool, dropped []string) {
	switch {
	case !persistent:
		o.Notes = append(o.Notes, "--keep has no effect, since these servers stop with the drill: start persistent ones with `spillway stack up --detach`, or give server addresses")
	case len(dropped) > 0 && o.Folder != "":
		o.Notes = append(o.Notes, "--keep skipped the redrive, so these thresholds were not checked: "+strings.Join(dropped, ", "),
			"to continue: spillway redrive "+profile.ShellWord(o.Folder)+" --dry-run")
	}
}
