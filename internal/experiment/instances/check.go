package instances

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"

	"spillway/internal/input/address"
	"spillway/internal/profile"
)

// goodName is what names of machines are, and labels of metrics can be.
var goodName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,253}$`)

// CheckName returns why no instance can have a name, nil when one can.
func CheckName(name string) error {
	if !goodName.MatchString(name) {
		return fmt.Errorf("%w: %s", errName, profile.Printable(name))
	}
	return nil
}

var errName = errors.New("want a name of letters, digits, dots, dashes and underscores")

// Check returns the rules for profiles of runs whose load, or whose workers, are in so many instances.
func Check(load, work int) profile.Check {
	return func(p *profile.Profile, report func(path, message string)) {
		if p.Disturbs(profile.TargetBroker) || p.Disturbs(profile.TargetDatabase) {
			report("network", "delays and faults of the network do not reach other instances; leave them out")
		}
		if load > 0 {
			checkLoad(p, load, report)
		}
		if work > 0 {
			checkWork(p, report)
		}
	}
}

func checkLoad(p *profile.Profile, load int, report func(path, message string)) {
	if p.Publish.Mode != "direct" {
		report("publish.mode", p.Publish.Mode+" writes to the database from one process; with load instances want direct")
	}
	if p.Load.Closed() && len(p.Load.Bad) > 0 && load > 1 {
		report("load.bad", "is for one load instance at most where load.mode is closed")
	}
}

func checkWork(p *profile.Profile, report func(path, message string)) {
	if p.Service.Given() {
		report("service.queue", "the workers are those of your own service; leave the work instances out")
	}
	for i, f := range p.Faults {
		if f.Kind == profile.FaultWorkersKill || f.Kind == profile.FaultWorkersFreeze {
			report(fmt.Sprintf("faults.%d.kind", i), f.Kind+" is done to processes of this machine; leave the work instances out")
		}
	}
	if p.Effect.Via == profile.ViaIntent || p.Effect.Kind != profile.EffectHTTP { // the lead has it, or nobody
		return
	}
	if u, err := url.Parse(p.Effect.URL); p.Effect.OwnService() || err != nil || address.IsLoopback(u.Hostname()) {
		report("effect.url", "want a service that work instances can reach on their machines; this one is on the machine of the lead")
	}
}
