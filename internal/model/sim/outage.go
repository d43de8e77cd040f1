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

// sharesOf returns the shares of a class's attempts that fail in each way. An outage that hits the class replaces
// them, or adds its delay, as in workers.Failing.
func (all *outages) sharesOf(c *class, now time.Duration) *service.Shares {
	o := all.activeAt(now)
	switch {
	case o == nil || !isSet(&o.Fail) || !o.hits(c.Name):
		return &c.Fail
	case o.Fail.Delay > 0 && len(c.results) > 1: // there are classes
		c.delayed = c.Fail
		c.delayed.Delay = o.Fail.Delay
		return &c.delayed
	default:
		return &o.Fail
	}
}

func (o *Outage) hits(class string) bool { return o.Fail.Class == "" || o.Fail.Class == class }

// isSet reports whether the shares change any attempt. It is much faster than a comparison with the zero value.
func isSet(s *service.Shares) bool {
	return s.Transient+s.Permanent+s.Refused+s.Dies+s.Unknown > 0 || s.Delay != 0
}
