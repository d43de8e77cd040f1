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
	if o := f.ofWorkers.activeAt(now); o != nil {
		shares = f.under(&o.Fail, shares, handler)
	}
	if o := f.activeAt(now); o != nil {
		shares = f.under(&o.Fail, shares, handler)
	}
	return shares
}

// under applies a fault to the shares of a handler, if it hits that.
func (f *faults) under(fault, shares *service.Shares, handler *slot) *service.Shares {
	switch {
	case !isSet(fault) || !fault.Hits(int(handler.worker), handler.class.Name):
		return shares
	case !fault.Slows() && !shares.Slows(): // the same result, without a copy
		return fault
	default:
		f.combined = shares.Under(*fault)
		return &f.combined
	}
}

// isSet reports whether the shares change any attempt. It is much faster than a comparison with the zero value.
func isSet(s *service.Shares) bool {
	return s.Transient+s.Permanent+s.Refused+s.Dies+s.Unknown > 0 || s.Slows()
}
