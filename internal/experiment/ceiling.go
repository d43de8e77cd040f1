package experiment

import (
	"fmt"
	"math"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/traffic"
)

// Ceiling limits the load of a command's runs. The zero value allows any load.
//
// A Runner enforces MaxRate for every run. Whoever chooses a load first asks the ceiling, and names what it leaves out.
type Ceiling struct {
	MaxRate    float64 // the value of --max-rate, in messages per second; 0 without that flag
	RemoteHost string  // a host that gets load and needs --allow-host; "" if there is none
}

// NeedsMaxRate reports whether the runs may have only the load that the user has stated, and so can measure no capacity.
func (c Ceiling) NeedsMaxRate() bool { return c.RemoteHost != "" && c.MaxRate == 0 }

// Reason is a clause that says why a load was left out.
func (c Ceiling) Reason() string {
	if c.NeedsMaxRate() {
		return "the remote host " + profile.Printable(c.RemoteHost) + " needs --max-rate"
	}
	return "--max-rate allows only " + format.Rate(c.MaxRate)
}

// Require returns a usage error if the ceiling NeedsMaxRate. why says what would exceed the stated load.
func (c Ceiling) Require(why string) error {
	if !c.NeedsMaxRate() {
		return nil
	}
	return exit.InvalidUsagef("%s, so %s: give the highest rate that it may get, in messages per second", why, c.Reason())
}

// Highest returns the highest rate that a run may offer, given the highest that the user has stated. It may be infinite.
func (c Ceiling) Highest(stated float64) float64 {
	switch {
	case c.MaxRate > 0:
		return c.MaxRate
	case c.RemoteHost != "":
		return stated
	default:
		return math.Inf(1)
	}
}

// Check returns a usage error if the load of a profile exceeds MaxRate.
func (c Ceiling) Check(files traffic.Files, profiles ...*profile.Profile) error {
	const rounding = 1 + 1e-9 // a peak is the product of a rate and a level
	for _, p := range profiles {
		if c.MaxRate == 0 || files.PeakRate(&p.Load) <= c.MaxRate*rounding {
			continue
		}

		offers := fmt.Sprintf("up to %v msg/s", float32(files.PeakRate(&p.Load)))
		if p.Load.Closed() {
			offers = "as much as the broker takes (load.mode: closed)"
		}
		return exit.InvalidUsagef("a run would offer %s, above --max-rate %v; lower the rate, or raise that limit", offers, c.MaxRate)
	}
	return nil
}
