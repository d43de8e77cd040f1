package instances

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"

	"spillway/internal/profile"
	"spillway/internal/sys/address"
)

// validName matches host names, which are also safe as metric labels.
var validName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,253}$`)

// CheckName returns an error if name is not a valid instance name.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("%w: %s", errInvalidName, profile.Printable(name))
	}
	return nil
}

var errInvalidName = errors.New("want a name of letters, digits, dots, dashes and underscores")

// Check returns the profile rules for a run with the given numbers of load and work instances.
func Check(load, work int) profile.Check {
	return func(p *profile.Profile, report func(path, message string)) {
		if p.UsesProxy(profile.TargetBroker) || p.UsesProxy(profile.TargetDatabase) {
			report("network", "network delays and faults do not apply to other instances; remove them")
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
		report("publish.mode", p.Publish.Mode+" writes to the database from one process; use direct with load instances")
	}
	if p.Load.Closed() && len(p.Load.Bad) > 0 && load > 1 {
		report("load.bad", "supports at most one load instance when load.mode is closed")
	}
}

func checkWork(p *profile.Profile, report func(path, message string)) {
	if p.Service.Configured() {
		report("service.queue", "your own service consumes the messages; run without work instances")
	}

	for i, f := range p.Faults {
		if f.Kind == profile.FaultWorkersKill || f.Kind == profile.FaultWorkersFreeze {
			report(fmt.Sprintf("faults.%d.kind", i), f.Kind+" applies only to processes on this machine; run without work instances")
		}
	}

	if p.Effect.Via == profile.ViaIntent || p.Effect.Kind != profile.EffectHTTP { // the work instances then make no HTTP calls, so effect.url needs no check
		return
	}

	if u, err := url.Parse(p.Effect.URL); p.Effect.UsesBuiltinEndpoint() || err != nil || address.IsLoopback(u.Hostname()) {
		report("effect.url", "this service is local to the lead's machine; give a URL that the work instances can reach")
	}
}
