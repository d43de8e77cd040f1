package gaterun

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
)

// maxDrain is the duration of the load. What is left then gets drain.timeout.
const maxDrain = 20 * time.Second

// backlogs makes the runs that measure the capacity of each side.
type backlogs struct {
	runner  *experiment.Runner
	options DrillOptions
}

// drain implements gate.Gate.Drain. The runner still has the seed of its last pair.
func (b *backlogs) drain(ctx context.Context, step compare.Step, messages int64) (*result.Result, error) {
	if b.options.Profiles[step.Side].SendsRequests() {
		return nil, fmt.Errorf("%w for a producer", gate.ErrNoBacklog)
	}
	if b.runner.Ceiling.NeedsMaxRate() {
		return nil, fmt.Errorf("%w on a remote host without --max-rate", gate.ErrNoBacklog)
	}

	rn := *b.runner.ForSide(step.Side)
	rn.KeepValues = nil
	name := SideNames[step.Side]
	dir := filepath.Join(b.options.Dir, "backlog-"+step.Side, fmt.Sprintf("%02d", step.Pair))
	if err := rn.Claim(ctx, filepath.Dir(dir), b.options.Profiles[step.Side]); err != nil {
		return nil, err
	}
	r, err := compare.ReadOrRun(ctx, dir, "", func(ctx context.Context, dir string) (*result.Result, error) {
		source := profile.Source{Name: "the profile of the " + name, Data: profile.MarshalWithSecrets(b.options.Profiles[step.Side])}
		sets := append(backlogSettings(messages), b.options.Profiles[step.Side].Load.MixingSets()...)
		p, err := loader.Parse(source, loader.Overrides{Flags: sets}, process.Check(rn.Checkout))
		if err != nil {
			return nil, err
		}
		rn.Panel.ExpectBacklog()
		rn.Panel.BeginStep(fmt.Sprintf("capacity, pair %d: %s", step.Pair, name), 0, 1, maxDrain)
		return rn.Run(ctx, p, name+" with a backlog", dir, experiment.EarlyEnd{})
	})
	if err != nil && ctx.Err() == nil { // as when the queue vanishes with its consumer
		return nil, fmt.Errorf("%w: %s", gate.ErrNoBacklog, secret.From(ctx).Redact(err.Error()))
	}
	rn.Reuse.Count(r)
	return r, err
}

// backlogSettings replace the load by a backlog, and remove what only applies to that load.
func backlogSettings(messages int64) []profile.Set {
	sets := []profile.Set{
		{Path: "load.backlog", Value: strconv.FormatInt(messages, 10)},
		{Path: "load.rate", Value: "0"},
		{Path: "load.warmup", Value: "0s"},
		{Path: "load.duration", Value: maxDrain.String()},
	}
	for _, key := range []string{"load.mode", "load.shape", "faults", "thresholds"} {
		sets = append(sets, profile.Set{Path: key, Unset: true})
	}
	return sets
}
