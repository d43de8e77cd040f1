// Package run executes one run: preflight, provision, warm-up, load with faults, drain,
// audit and save. It wires the run's components (see lifecycle.Part) together and makes no decisions
// about messages. Package validate derives the verdict from what those have recorded.
//
// When the caller's context is cancelled, the load stops immediately, the backlog drains for up to
// drain.timeout, and the run is audited and saved normally. By default, a run that passes or that
// fails before its load leaves nothing on the servers.
package run

import (
	"context"
	"errors"
	"time"

	"spillway/internal/analysis/advice"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/monitor"
	"spillway/internal/observe/publishes"
	"spillway/internal/observe/trace"
	"spillway/internal/profile"
	"spillway/internal/report/live"
	"spillway/internal/result"
	"spillway/internal/run/instances"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/traffic"
	"spillway/internal/validate/orders"
	"spillway/internal/validate/values"
)

// ErrEnvironment is wrapped by the errors that prevent a run with a valid profile from starting.
var ErrEnvironment = sut.ErrEnvironment

// ErrUnsaved marks a failure to write some files of a completed run, for example on a full disk.
var ErrUnsaved = errors.New("not saved")

// Servers holds the addresses of a run's servers.
type Servers struct {
	Broker     drivers.Address
	Postgres   string        // connection URI
	Control    stack.Control // controls servers that spillway started; nil for external servers
	Shared     *stack.Remote // the running stack, which other commands may use too; nil for other servers
	Prometheus string        // URL of the Prometheus that spillway started, to which runs are sent; otherwise ""
	Persistent bool          // the servers outlive the run
	Flags      string        // the flags that select these servers, each after a space
}

// Keep selects the runs whose queues and schema stay on persistent servers for inspection.
type Keep int

// Values of Keep.
const (
	KeepFailed Keep = iota // runs that did not pass or were killed
	KeepAll
	KeepNone // no runs, not even killed ones
)

// Options configures a run.
type Options struct {
	Profile    *profile.Profile
	Servers    Servers
	RunID      string
	Dir        string // results directory; Run creates it
	ParentHref string // from Dir to the page of the command that makes this run among others; may be ""
	Labels     map[string]string
	Version    string
	Revision   string
	Keep       Keep
	Files      traffic.Files     // files that the profile refers to
	Checkout   *process.Checkout // where a user's service runs; nil is the working directory
	Unobserved bool              // disables ledger, recorders and metrics to measure their overhead
	AllowHosts []string          // non-loopback hosts that may receive load
	Metrics    *Endpoint         // exports the metrics; nil for none
	Traces     *Traces           // nil disables tracing
	Instances  instances.Config  // other spillway processes that publish or consume for this run
	MaxTime    time.Duration     // stops the load and starts the drain; 0 is no limit
	// DefaultDrain means that the user has not set drain.timeout, so the drain may exceed it to
	// outlast the broker's own timers.
	DefaultDrain bool
	// AwaitProgress lets the drain exceed drain.timeout, too, while distinct messages are finished. It is for
	// runs whose timeout spillway has chosen, and whose question is not how fast they drain.
	AwaitProgress bool
	Strict        bool // a check that could not be made gives a run that passes the exit code of an invalid one
	// Counts is for the runs of a gate that judges what a service does for each message. The drained service
	// is watched for the work of its timers, and a busy machine does not invalidate its run.
	Counts bool
	// PairSeed is the seed that both runs of a pair get, or 0. A seed in the profile takes precedence.
	PairSeed uint64
	// IsGatePair marks a run of a gate's pair. It records the outcomes of each message, and also those that follow its ack.
	// It starts without waiting for a whole second.
	IsGatePair bool
	// KeepValues receives what a service has stored and published in such a run. It may be nil.
	KeepValues func(runID string, run *values.Run)
	// Ignoring is shared by the runs with IsGatePair, so that the later ones wait less for ignored messages. It may be nil.
	Ignoring *completion.Ignoring
	// AwaitInstances starts the load only when all instances of a service consume, and not when the first does.
	// The run is refused if they leave a queue of the load to the processes of service.also.
	AwaitInstances bool
	// Saturate publishes load.backlog while the consumers run, and keeps at least that many messages waiting. The load
	// ends once the consumers' rate is level, which takes longer below ExpectedRate. It needs a load.rate of 0.
	Saturate     bool
	ExpectedRate float64
	// BacklogRate limits how fast load.backlog is published, in messages per second; 0 is no limit.
	BacklogRate float64
	// Drill marks the run of a service's drill, which does not wait for a whole second to start, and whose faults
	// last until they have hit.
	Drill bool
	// UntilHealed ends the load as soon as all faults are healed. With CatchUp, it goes on until the consumers have
	// applied more messages than were offered by then.
	UntilHealed, CatchUp bool
	Log                  lifecycle.Log
	Progress             func(Progress)
	// SkipDrain, if not nil, is called when the load has ended and the time series file in dir is
	// up to date. If it returns true, the backlog stays in the queues and is counted there.
	SkipDrain func(dir string) bool
	// Shorten, if not nil, is polled during the load. If it returns a reason, the load ends, and there is no drain.
	Shorten func(dir string) *result.Shortened
	Page    *live.Page // live view in the browser; nil for none
	// Pairing has the writes of a service compared between runs. Its References may make further runs on the
	// same servers, during the audit. It is nil outside drills.
	Pairing *commits.Pairing
	// Reference is the same for HTTP load; see requests.Config.
	Reference *orders.Reference
	// FollowUps has the events of a consumer compared with those of steady-load. It is nil outside drills.
	FollowUps *publishes.Pairing
	// Effects does the same for calls, mails and the lines of a command. It may make further runs, like Pairing.
	Effects *completion.Pairing
	// JobLimit is how long a service may take for work that it has stored. With 0, such work never fails the run.
	JobLimit time.Duration
	// Outputs is what a drill learns or knows about the output topics of a user's service.
	Outputs admin.Outputs

	// Simulate, if not nil, finds the advice for the finished run.
	Simulate advice.Simulator

	// Hooks for an independent audit; both may be nil. Publishes is an additional observer of the
	// load. Judged is called after the verdict, before the result is saved or anything is removed.
	// It may add findings and change the verdict.
	Publishes event.LoadObserver
	Judged    func(ctx context.Context, res *result.Result, left Leftovers)
}

// Traces configures trace export. Every is the sampling interval: with 100, one message in 100 is
// traced regardless of its outcome.
type Traces struct {
	To    trace.Endpoint
	Every int64
}

// sampleInterval returns the sampling interval in messages, or 0 if tracing is disabled.
func (t *Traces) sampleInterval() int64 {
	if t == nil {
		return 0
	}
	return t.Every
}

// Leftovers locates the messages and effects of a finished run.
type Leftovers struct {
	Vhost   string
	Queues  []string // queues that may hold the load's messages; excludes the workers' events queue
	Parking string   // the parking queue, which is also in Queues
	Schema  string
	Record  func(each func(messageID string, effects int64)) // iterates over the effects at the built-in HTTP service; nil if that is not used
}

// Progress is the per-second snapshot for the terminal panel.
type Progress = monitor.Progress

// Endpoint exports the metrics of all runs of a command on one address.
type Endpoint = monitor.Endpoint
