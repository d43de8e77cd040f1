package experiment

import (
	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// Ceiling limits the load of a command's runs; the zero value allows any. A Runner enforces MaxRate. Whoever chooses a
// load asks the ceiling first, and names what it leaves out.
type Ceiling struct {
	MaxRate    float64 // the value of --max-rate, in messages per second; 0 without that flag
	RemoteHost string  // a host that gets load and needs --allow-host; "" if there is none
}

// NeedsMaxRate reports whether the runs may have only the load that the user has stated, and so can measure no capacity.
func (c Ceiling) NeedsMaxRate() bool { return c.RemoteHost != "" && c.MaxRate == 0 }

// Require returns a usage error if the ceiling NeedsMaxRate. why says what would exceed the stated load.
func (c Ceiling) Require(why string) error {
	if !c.NeedsMaxRate() {
		return nil
	}
	return exit.InvalidUsagef("%s; give --max-rate with the most messages per second that the remote host %s may get", why, profile.Printable(c.RemoteHost))
}

// Check returns a usage error if the load of a profile may exceed MaxRate.
func (c Ceiling) Check(profiles ...*profile.Profile) error {
	for _, p := range profiles {
		switch peak := float32(p.Load.Rate * p.Load.PeakLevel()); { // the lower precision hides the product's rounding
		case c.MaxRate == 0:
		case p.Load.Closed() || p.Load.ReplaysOnly():
			return exit.InvalidUsagef("--max-rate cannot limit a closed loop or a replay; omit it, or use a load with load.rate")
		case peak > float32(c.MaxRate):
			return exit.InvalidUsagef("a run would offer up to %v msg/s, above --max-rate %v; lower the rate, or raise that limit", peak, c.MaxRate)
		}
	}
	return nil
}
