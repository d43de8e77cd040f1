package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/stack"
)

// drillRun runs drills, one after the other. What came of those that are over stands in outcomes, whatever becomes of the next.
type drillRun struct {
	app      *app
	flags    *drillFlags
	panel    *panel
	grounds  *drillServers
	export   *exporter
	folder   string // each drill has one of its own in it
	outcomes []drill.Outcome
	coverage drill.Coverage // of drills that proved something
}

// all runs the drills, up to one for which there are no servers: those after it would need them too. Where that is the first, it returns
// the error.
func (r *drillRun) all(ctx context.Context, drills []one) error {
	for i := 0; i < len(drills) && ctx.Err() == nil; i++ {
		d := drills[i]
		if d.lacks != nil {
			r.outcomes = append(r.outcomes, drill.Of(d.name, nil, d.lacks, 0))
			continue
		}
		if before, done := r.finished(d); done {
			r.outcomes = append(r.outcomes, before)
			r.coverage.Cover(d.profile)
			continue
		}
		r.panel.say("drill %d of %d: %s", i+1, len(drills), d.name)
		servers, err := r.grounds.of(ctx, d.profile)
		if errors.Is(err, fault.ErrUnavailable) {
			r.outcomes = append(r.outcomes, drill.Of(d.name, nil, err, 0))
			continue
		}
		if err != nil {
			return r.notBegun(d.name, runError(ctx, err), len(drills)-i-1)
		}
		o := r.untilProved(ctx, d, servers)
		if o.Status == drill.Pass || o.Status == drill.Fail {
			r.coverage.Cover(d.profile)
		}
		r.outcomes = append(r.outcomes, o)
	}
	return nil
}

// notBegun notes a drill that has no servers, and that it keeps others from beginning too. Where nothing came before it, it returns the
// error.
func (r *drillRun) notBegun(name string, err error, others int) error {
	if len(r.outcomes) == 0 {
		return err
	}
	o := drill.Of(name, nil, err, 0)
	o.ExitCode, o.Attempts = exitCode(err), 0
	if others > 0 {
		o.Reasons = append(o.Reasons, "not run for the same reason: "+plural(others, "drill")+" after it")
	}
	r.outcomes = append(r.outcomes, o)
	return nil
}

// untilProved runs a drill, and again for as long as it proves nothing and --again allows it.
func (r *drillRun) untilProved(ctx context.Context, d one, servers experiment.Servers) drill.Outcome {
	o := r.once(ctx, d, servers)
	for again := 0; o.Status == drill.Inconclusive && again < r.flags.again && ctx.Err() == nil; again++ {
		next := r.once(ctx, d, servers)
		next.Follow(&o)
		o = next
	}
	return o
}

func (r *drillRun) once(ctx context.Context, d one, servers experiment.Servers) drill.Outcome {
	p, left := d.profile, []string(nil)
	if r.flags.keep && servers.Persistent {
		p, left = keepForInspection(p)
	}
	began := time.Now()
	if d.trial == nil { // --set may lengthen the drill of a service, and each of its steps has a timeout
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, drillBound, errHung)
		defer cancel()
	}
	options := experiment.Options{
		Profile: p, Servers: servers, RunID: newRunID(began), Dir: filepath.Join(r.folder, d.name), Version: version, Revision: revision(),
		Keep: keepOf(r.flags.keep, experiment.KeepNone), AllowHosts: r.flags.servers.allowHosts, Files: r.app.files, Log: r.panel, Progress: r.panel.show,
	}
	r.export.add(&options, d.name)
	if random(d.name) {
		withAuditor(&options)
	}
	if d.trial != nil {
		d.trial.attach(&options)
	}
	res, err := experiment.Run(ctx, options)
	o := drill.Of(d.name, res, err, time.Since(began).Seconds())
	if res == nil && err != nil {
		o.ExitCode = exitCode(runError(ctx, err))
	}
	if res != nil && err != nil {
		o.Notes = append(o.Notes, err.Error())
	}
	if d.trial != nil {
		d.trial.finish(&o, secret.From(ctx))
	} else if errors.Is(context.Cause(ctx), errHung) {
		failAsHung(&o)
	}
	if o.Status != drill.Pass && random(d.name) {
		o.Reasons = append(o.Reasons, "again: "+replayOf(d.name, r.flags))
	}
	if r.flags.keep {
		printKept(&o, servers.Persistent, left)
	}
	r.panel.say("drill %s: %s", d.name, o.Status)
	return o
}

func failAsHung(o *drill.Outcome) {
	o.Status, o.Reasons = drill.Fail, append(o.Reasons, errHung.Error())
	if o.ExitCode != result.ExitBroken && o.ExitCode != result.ExitInternal {
		o.ExitCode = result.ExitMissed
	}
}

// drillBound is how long a drill may take; the offering ends then, and what was offered is drained within the profile's bound.
const drillBound = 4 * time.Minute

var errHung = fmt.Errorf("the drill was not over after %v", drillBound)

// randomPrefix starts the name of a random drill; its seed follows.
const randomPrefix = "random-"

func random(name string) bool { return strings.HasPrefix(name, randomPrefix) }

// replayOf returns the command that runs a random drill again, on the same broker and with the settings that it had over what was drawn.
func replayOf(name string, f *drillFlags) string {
	var command strings.Builder
	command.WriteString("spillway drill --random 1 --seed " + strings.TrimPrefix(name, randomPrefix))
	if f.broker != "" {
		command.WriteString(" --broker " + f.broker)
	}
	for _, set := range f.sets {
		command.WriteString(" --set " + profile.ShellWord(set))
	}
	return command.String()
}

// drillServers are the servers that drills share, one set at a time: those with a larger cluster come when the first drill needs it.
type drillServers struct {
	app   *app
	flags serverFlags
	panel *panel

	nodes   int // of the broker that is there; 0 while none is
	servers experiment.Servers
	stop    func() error // nil while nothing is to be stopped
}

// of returns servers for a profile. The error wraps fault.ErrUnavailable where its cluster cannot be had here.
func (g *drillServers) of(ctx context.Context, p *profile.Profile) (experiment.Servers, error) {
	if p.Topology.Nodes <= g.nodes {
		return g.servers, nil
	}
	if err := g.leave(); err != nil {
		return experiment.Servers{}, err
	}
	servers, stop, err := g.app.servers(ctx, g.flags, p, g.panel)
	if errors.Is(err, stack.ErrNoCluster) {
		return servers, fmt.Errorf("%w: %w", fault.ErrUnavailable, err)
	}
	if err != nil {
		return servers, err
	}
	g.nodes, g.servers, g.stop = p.Topology.Nodes, servers, stop
	return servers, nil
}

func (g *drillServers) leave() error {
	if g.stop == nil {
		return nil
	}
	stop := g.stop
	g.nodes, g.stop = 0, nil
	return stop()
}

// keepForInspection returns the profile of a drill whose parking lot somebody wants to look at, and redrive: without the phase that would empty it, and
// without the thresholds on what that leaves, which it returns, too.
func keepForInspection(p *profile.Profile) (kept *profile.Profile, left []string) {
	if p.Redrive.Rate == 0 {
		return p, nil
	}
	look := *p
	look.Redrive.Rate, look.Thresholds = 0, nil
	for _, t := range p.Thresholds {
		if strings.HasPrefix(t, "redrive.") || strings.HasPrefix(t, "messages.parked") {
			left = append(left, t)
		} else {
			look.Thresholds = append(look.Thresholds, t)
		}
	}
	return &look, left
}

// printKept says in the outcome of a drill that was to be kept what was left out of it, and how to go on.
func printKept(o *drill.Outcome, lasting bool, left []string) {
	switch {
	case !lasting:
		o.Notes = append(o.Notes, "not kept, as its servers end with it: start some that last with `spillway stack up --detach`, or give addresses")
	case len(left) > 0 && o.Folder != "":
		o.Notes = append(o.Notes, "not redriven, as it is kept, so not held to "+strings.Join(left, ", "),
			"to go on: spillway redrive "+profile.ShellWord(o.Folder)+" --dry-run")
	}
}

// finished returns what came of a random drill that this build has run before, into the folder that was given. Only one that passed counts: the
// others are run again.
func (r *drillRun) finished(d one) (drill.Outcome, bool) {
	if r.flags.out == "" || !random(d.name) {
		return drill.Outcome{}, false
	}
	res, err := result.Read(filepath.Join(r.folder, d.name))
	if err != nil || res.Verdict != result.Pass || res.Run.ExitCode != result.ExitPass || res.Run.Version != version || res.Run.Revision != revision() {
		return drill.Outcome{}, false
	}
	var then bytes.Buffer
	now, err := json.Marshal(d.profile)
	if err != nil || json.Compact(&then, res.Profile) != nil || !bytes.Equal(then.Bytes(), now) {
		return drill.Outcome{}, false
	}
	o := drill.Of(d.name, res, nil, res.Run.FinishedAt.Sub(res.Run.StartedAt).Seconds())
	o.Notes = append(o.Notes, "run before, with the same build and the same settings")
	return o, true
}
