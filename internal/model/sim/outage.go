package sim

import (
	"time"

	"spillway/workers/service"
)

// outages holds the current outage, if there is one, and all later ones. Time never goes back.
type outages []Outage

// activeAt returns the current outage, or nil.
func (all *outages) activeAt(now time.Duration) *Outage {
	for ; len(*all) > 0; *all = (*all)[1:] {
		switch o := &(*all)[0]; {
		case now < o.From:
			return nil
		case now < o.From+o.For:
			return o
		}
	}
	return nil
}

func (all *outages) isDatabaseDown(now time.Duration) bool {
	o := all.activeAt(now)
	return o != nil && !isSet(&o.Fail) && !o.Blocks
}

// faults holds what changes the calls of the handlers.
type faults struct {
	outages
	ofWorkers outages
	combined  service.Shares // the last result of sharesOf in a fault
}

// sharesOf returns how a handler's attempt may fail, and by how much it is slower, as in workers.Failing. The result is valid
// until the next call.
func (f *faults) sharesOf(handler *slot, now time.Duration) *service.Shares {
	shares := &handler.class.Fail
	for _, o := range [...]*Outage{f.ofWorkers.activeAt(now), f.activeAt(now)} {
		if o != nil && isSet(&o.Fail) && o.Fail.Hits(int(handler.worker), handler.class.Name) {
			f.combined = shares.Under(o.Fail)
			shares = &f.combined
		}
	}
	return shares
}

// isSet reports whether the shares change any attempt. It is much faster than a comparison with the zero value.
func isSet(s *service.Shares) bool {
	return s.Transient+s.Permanent+s.Refused+s.Dies+s.Unknown > 0 || s.Slows()
}
