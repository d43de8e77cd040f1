// Package experiment is one run as a protocol: preflight -> provision -> warm-up -> load with faults -> drain -> audit ->
// save. It joins the parts and decides nothing about messages; the verdict is the ledger's and the thresholds'.
//
// Phases of stopping: when the caller's context ends, offering stops at once, the backlog may drain for as long as the
// profile allows, then the audit reads the servers and everything is saved. Nothing of a run is left behind on the
// servers after a run that passed, nor after one that never got to its load.
package experiment

import (
	"context"
	"errors"
	"io"
	"time"

	"spillway/internal/broker/open"
	"spillway/internal/event"
	"spillway/internal/experiment/instances"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/monitor"
	"spillway/internal/measure/trace"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/ui/live"
)

// ErrEnvironment marks what keeps a run from starting and is not the profile's fault: a server that is unreachable, refuses
// the login, lacks a right or is too old; a results folder that cannot be written; a fault that this machine cannot have.
var ErrEnvironment = errors.New("environment")

// ErrUnsaved marks what could not be written of a result that a run has all the same: a disk may be full at the end.
var ErrUnsaved = errors.New("not saved")

// Servers says where a run finds its servers.
type Servers struct {
	Broker     open.Address
	Postgres   string        // URI
	Control    stack.Control // the stack that they belong to; nil when given by address
	TargetsDir string        // where the stack's Prometheus looks for what to scrape; "" is nowhere
	Persistent bool          // they outlive the run
}

// Keep says after which runs the vhost and the schema stay on servers that outlive the run, for a look.
type Keep int

// Values of Keep.
const (
	KeepFailed Keep = iota // after one that did not pass, and after one that was killed
	KeepAll
	KeepNone // nor after one that was killed
)

// Options is everything a run needs.
type Options struct {
	Profile    *profile.Profile
	Servers    Servers
	RunID      string
	Dir        string // the run's own folder; made by Run
	Labels     map[string]string
	Version    string
	Revision   string
	Keep       Keep
	Files      load.Files       // that the profile names; see its Reader
	Unobserved bool             // no ledger, recorders or metrics hear of messages: shows what these cost, and proves nothing
	AllowHosts []string         // hosts that are not loopback and may be loaded
	Metrics    *Endpoint        // exports the metrics; nil for none
	Traces     *Traces          // nil for none
	Instances  instances.Config // others that publish or work for this run; without any it is alone
	MaxTime    time.Duration    // the offering ends after this time, and what was offered is drained; 0 is none
	Log        io.Writer        // progress in words, one line a step
	Progress   func(Progress)
	// Hopeless is asked when the load is over and the series in dir has it whole: whether nobody needs to know what comes of the backlog. It stays in
	// the queues then, and is counted there. Nil always drains.
	Hopeless func(dir string) bool
	Page     *live.Page // shows the run in browsers while it goes on; nil for none

	// For somebody who makes an account of his own. Publishes hears of them beside the run's observers. Judged is called once the result is
	// judged, and before it is saved or anything is removed: it may add to the findings and change the verdict. Both may be nil.
	Publishes event.LoadObserver
	Judged    func(ctx context.Context, res *result.Result, left Left)
}

// Traces says where traces of messages go, and that one message in so many has one whatever becomes of it.
type Traces struct {
	To    trace.Endpoint
	Every int64
}

// every returns how many messages there are for each that has a trace; 0 without traces.
func (t *Traces) every() int64 {
	if t == nil {
		return 0
	}
	return t.Every
}

// Left is where a run's messages are when it is over.
type Left struct {
	Vhost   string
	Queues  []string // in which messages may lie, without that of the workers' own events
	Parking string   // one of them
	Schema  string
	Record  func(each func(messageID string, effects int64)) // of the service that handlers called; nil where it is not our own
}

// Progress is what a panel shows, once a second.
type Progress = monitor.Progress

// Endpoint exports the metrics of all runs of a command on one address.
type Endpoint = monitor.Endpoint
