package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"syscall"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/upgrade"
	"spillway/tools/lab/runs"
)

// measureRun runs the named profile of tools/lab/profiles until a run is usable, and returns that
// run's figures.
func measureRun(ctx context.Context, name string, changes []string, flags ...string) (round, error) {
	p, err := runs.Profile("tools/lab/profiles/"+name+".yaml", changes...)
	if err != nil {
		return nil, err
	}
	return untilUsable(ctx, func() (round, error) {
		r, used, err := runOnce(ctx, p, nil, flags...)
		if err != nil {
			return nil, err
		}
		return figuresOfRun(p, r, used), nil
	})
}

// untilUsable repeats a measurement while it fails with errUnusable, up to runs.Tries times in all.
func untilUsable(ctx context.Context, measure func() (round, error)) (figures round, err error) {
	for range runs.Tries {
		if figures, err = measure(); ctx.Err() != nil || !errors.Is(err, errUnusable) {
			break
		}
	}
	return figures, err
}

// usage is what a process has used until its exit. Unlike result.json, it includes the writing of a run's
// files.
type usage struct {
	cpuTime   time.Duration
	peakBytes int64
}

func usageOf(state *os.ProcessState) usage {
	peak := state.SysUsage().(*syscall.Rusage).Maxrss // bytes on Darwin, KiB elsewhere
	if runtime.GOOS != "darwin" {
		peak *= 1024
	}
	return usage{cpuTime: state.UserTime() + state.SystemTime(), peakBytes: peak}
}

// runOnce performs a run, and returns its result and the usage of its process. watch, if not
// nil, is called with the running process and its output directory.
func runOnce(ctx context.Context, p *profile.Profile, watch func(*os.Process, string), flags ...string) (*result.Result, usage, error) {
	dir, err := os.MkdirTemp("", "spillway-lab-")
	if err != nil {
		return nil, usage{}, err
	}
	defer os.RemoveAll(dir)
	var output bytes.Buffer
	cmd := runs.Command(ctx, dir, p, flags...)
	cmd.Stdout = &output
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		return nil, usage{}, err
	}
	if watch != nil {
		watch(cmd.Process, dir)
	}
	waitErr := cmd.Wait() // a run without an audit exits with a non-zero code
	r, err := upgrade.ReadResult(dir)
	if err != nil {
		return nil, usage{}, fmt.Errorf("%w\n%s", errors.Join(err, waitErr), output.Bytes())
	}
	if !p.NeedsDatabase() {
		err = removeQueues(ctx, p, r.Run.ID)
	}
	return r, usageOf(cmd.ProcessState), errors.Join(err, checkUsable(p, r))
}

var errUnusable = errors.New("the run cannot be used")

// checkUsable returns errUnusable if the run's figures are not trustworthy. Two error findings are
// expected: "account" without a database, since there is no audit then, and "too-few-samples",
// since a run with --observers off has no timings.
//
// Steal time has the limit of every run (the finding "stolen-cpu"). A lower one cannot be met on some
// idle virtual machines, where a schedule of 5,000/s alone raises it to 5 %.
func checkUsable(p *profile.Profile, r *result.Result) error {
	for _, f := range r.Findings {
		expected := f.Code == result.CodeTooFewSamples || (f.Code == result.CodeAccount && !p.NeedsDatabase())
		if f.Severity == result.Error && !expected {
			return fmt.Errorf("%w: %s", errUnusable, f.Message())
		}
	}
	// Messages that are still queued count as accounted for: if the profile does not expect them,
	// the run has a finding, which was checked above.
	m := &r.Messages
	isAccountedFor := m.Applied+m.NotAudited+m.QueuedAtEnd == m.Offered && m.Lost == 0
	if m.Offered == 0 || m.Confirmed != m.Offered || !isAccountedFor {
		return fmt.Errorf("%w: %d confirmed, %d applied, %d not audited, %d queued, of %d",
			errUnusable, m.Confirmed, m.Applied, m.NotAudited, m.QueuedAtEnd, m.Offered)
	}
	return nil
}

// maxRateDeviation is how far one second's messages may deviate from the rate, as a share of it.
const maxRateDeviation = 0.005

// figuresOfRun returns the figures of a run that table rows use. Some keys are bare units: "MB" is
// the peak memory. For a scheduled load, "ms" is the p99 of the schedule lag, "messages" is how far the count was off the
// plan, and "s" is the number of seconds that kept to the rate.
func figuresOfRun(p *profile.Profile, r *result.Result, used usage) round {
	offered := float64(r.Messages.Offered)
	confirmed := float64(r.Messages.Confirmed)
	figures := round{"us/msg": float64(used.cpuTime.Microseconds()) / confirmed, "MB": float64(used.peakBytes) / megabyte}
	if rate := r.Rates.Confirmed; rate != nil {
		figures["msg/s"] = *rate
		if share := r.Process.CPUShareOfMachine; share != nil { // only during the measured load, without setup and audit
			figures["load us/msg"] = 1e6 * *share * float64(r.Environment.Host.CPUs) / *rate
		}
	}
	if steal := r.Environment.Host.StealRatio; steal != nil {
		figures["steal"] = *steal
	}
	if p.NeedsDatabase() {
		figures["effects/s"] = float64(r.Messages.Applied) / activeSeconds(r)
	}
	if lag := r.Latency.ScheduleLag; lag != nil && !p.Load.Closed() {
		planned := p.Load.Rate * (p.Load.Warmup + p.Load.Duration).Seconds()
		figures["ms"], figures["median ms"] = 1000*lag.P99, 1000*lag.P50
		if own := r.Process.GeneratorLagP50Seconds; own != nil {
			figures["generator ms"] = 1000 * *own
		}
		figures["messages"] = max(math.Abs(planned-offered), math.Abs(planned-confirmed))
		figures["s"] = 0
		for _, n := range r.Publish.SentEachSecond {
			if math.Abs(float64(n)-p.Load.Rate) <= maxRateDeviation*p.Load.Rate {
				figures["s"]++
			}
		}
	}
	return figures
}

// activeSeconds returns the seconds from the start of the load to the end of the drain.
func activeSeconds(r *result.Result) float64 {
	var due, drained float64
	for _, phase := range r.Phases {
		switch phase.Name {
		case "load":
			due = phase.StartSeconds
		case "drain":
			drained = phase.EndSeconds
		}
	}
	return drained - due
}
