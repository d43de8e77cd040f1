package doctor

import (
	"context"
	"maps"
	"slices"
	"strings"

	"spillway/internal/result/exit"
	"spillway/internal/stack"
)

func (d *diagnosis) stackOptions(needed []string) stack.Options {
	return stack.Options{Services: needed, Nodes: d.profile.Topology.Nodes, Root: d.spec.Root, Source: d.spec.Source, OptionalPrometheus: true}
}

// checkSources checks each source of local servers.
func (d *diagnosis) checkSources(ctx context.Context, needed []string) {
	for _, c := range stack.Describe(ctx, d.stackOptions(needed)) {
		switch {
		case !c.Usable():
			d.addChecks(Check{"servers", string(c.Source), Note, c.Err.Error(), ""})
			continue
		case c.NeedsInstall:
			d.addChecks(Check{"servers", string(c.Source), Note, c.Detail + ": not installed yet", ""})
		default:
			d.addChecks(Check{"servers", string(c.Source), OK, c.Detail, ""})
		}
		if d.source == nil {
			d.source = &c
		}
	}
}

// provideLocalServers provides the needed servers, for which the user gave no address, as a run would:
// from the running stack, or else from the first usable source.
func (d *diagnosis) provideLocalServers(ctx context.Context, needed []string) error {
	if len(needed) == 0 {
		return nil
	}
	remote, up, err := stack.Attach(ctx)
	switch o := d.stackOptions(needed); {
	case err != nil:
		return exit.Environment(err)
	case up && o.Source == stack.SourceAuto:
		d.addChecks(Check{"servers", "stack", OK, "running: " + listVersions(remote), ""})
		d.servers = d.spec.WithLocal(&stack.Selection{Control: remote, Attached: true})
	case d.source == nil:
		d.addChecks(requiredCheck("servers", "any source", false, "no source is usable on this machine, and no stack is running", stack.Remedy))
	case d.source.Source == stack.SourceCompose:
		d.addChecks(Check{"servers", "stack", OK, "no stack is running; `run` starts containers and removes them afterwards", ""})
	case d.source.NeedsInstall:
		o.Source = d.source.Source
		d.tryInstall(ctx, o)
	default:
		o.Source = d.source.Source
		d.tryServers(ctx, o)
	}
	return nil
}

func (d *diagnosis) tryInstall(ctx context.Context, o stack.Options) {
	if err := stack.TryInstall(ctx, o); err != nil {
		d.addStartFailure("installed", err)
		return
	}
	const detail = "not yet; the first run installs them, and the cache directory and the mirror are ready"
	d.addChecks(Check{"servers", "installed", Note, detail, "spillway stack setup installs them now"})
}

// tryServers starts the servers and tries each mechanism that faults use: signals, Erlang
// evaluation and a restart.
func (d *diagnosis) tryServers(ctx context.Context, o stack.Options) {
	var err error
	if d.started, err = stack.Choose(ctx, o); err != nil {
		d.addStartFailure("stack", err)
		return
	}
	d.addChecks(Check{"servers", "stack", OK, "started for this check: " + listVersions(d.started), ""})
	for _, warning := range stack.Warnings(d.started.Versions()) {
		d.addChecks(Check{"servers", "warning", Note, warning, ""})
	}
	d.servers = d.spec.WithLocal(d.started)
	for _, service := range o.Services {
		for _, disruption := range []stack.Disruption{stack.Frozen, stack.MemoryAlarm, stack.Killed} {
			if d.disruptionErr == nil && service != stack.Prometheus && slices.Contains(stack.Disruptions(service), disruption) {
				d.disruptionErr = tryDisruption(ctx, d.started, service, disruption)
			}
		}
	}
}

func tryDisruption(ctx context.Context, c stack.Control, service string, disruption stack.Disruption) error {
	release, err := c.Hold(ctx, service, disruption)
	if err != nil {
		return err
	}
	return release(ctx)
}

func (d *diagnosis) addStartFailure(name string, err error) {
	d.source = nil
	d.addChecks(Check{"servers", name, Missing, strings.ReplaceAll(err.Error(), "\n", "\n\t\t"), ""}) // continue in the table's last column
}

func listVersions(c stack.Control) string {
	versions := c.Versions()
	servers := slices.Sorted(maps.Keys(versions))
	for i, service := range servers {
		servers[i] = strings.TrimSpace(service + " " + versions[service]) // conda-forge's Prometheus reports none
	}
	return strings.Join(servers, ", ")
}
