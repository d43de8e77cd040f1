// Package result defines the output of a run: result.json and series.csv. It
// reads and writes the files, looks up numbers by path, and evaluates thresholds. It measures
// nothing: package run fills in a Result, and report, compare and gate read it. Package describe
// puts it into words.
//
// Invariants: keys are added, never renamed (a golden file lists them all); times are in seconds
// and sizes in bytes; NaN and infinity are never written; a value that was not measured is null,
// never 0.
package result

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"time"
)

// Schema is the version of result.json that this build writes and reads.
const Schema = "spillway.result/1"

// Result is result.json.
type Result struct {
	Schema           string             `json:"schema"`
	Run              Run                `json:"run"`
	Environment      Environment        `json:"environment"`
	Profile          json.RawMessage    `json:"profile"` // the effective profile, durations in seconds
	Phases           []Phase            `json:"phases"`
	Faults           []Fault            `json:"faults"`
	Verdict          Verdict            `json:"verdict"`
	Checks           Checks             `json:"checks"`
	Findings         []Finding          `json:"findings"`
	Thresholds       []ThresholdOutcome `json:"thresholds"`
	Messages         Messages           `json:"messages"`
	Unhandled        *Unhandled         `json:"unhandled,omitempty"` // absent if every valid message was handled, and in results of earlier releases
	Requests         *Requests          `json:"requests"`            // null unless the load was HTTP requests
	Drain            *Drain             `json:"drain"`               // null if there was no drain, and in results of earlier releases
	Rates            Rates              `json:"rates"`
	Latency          Latencies          `json:"latency_seconds"`
	Stages           *Stages            `json:"stages_seconds"`                      // null in results of earlier releases, as are Utilization and Bottleneck
	UnfinishedStages *Stages            `json:"unfinished_stages_seconds,omitempty"` // of the messages that failed and never took effect; nil if there are none
	Utilization      *Utilization       `json:"utilization"`
	Bottleneck       *Bottleneck        `json:"bottleneck"`
	Advice           *Advice            `json:"advice"` // null unless the command run had a reason to simulate a change
	Caps             *Caps              `json:"-"`      // evidence for Bottleneck, which is not saved; nil if the broker did not report them
	OldestAge        OldestAges         `json:"oldest_age_seconds"`
	Backlog          *Backlog           `json:"backlog"` // null without load.backlog
	RetryStorm       Storm              `json:"retry_storm"`
	Classes          map[string]*Class  `json:"classes"`    // by name; null without load.classes, as is a class that got no message
	Queues           map[string]*Queue  `json:"queues"`     // by name; null without topology.queues
	Batches          *Batches           `json:"batches"`    // null without workers.batch
	Quota            *Quota             `json:"quota"`      // null without workers.service.quota
	PerWorker        *PerWorker         `json:"per_worker"` // null with fewer than two built-in workers, and in results of earlier releases
	Errors           *Errors            `json:"errors"`     // null if the handlers cannot be observed
	Service          *UserService       `json:"service"`    // null without a user's service
	Work             *Work              `json:"work"`       // null unless the run started a service, and saw it finish messages
	Inbox            Inbox              `json:"inbox"`
	Order            *Order             `json:"order"`        // null if the profile's events cannot overtake one another
	Redrive          *Redrive           `json:"redrive"`      // null unless the run moved parked messages back to the work queue
	Subscriber       *Subscriber        `json:"subscriber"`   // null without a second subscriber
	Subscribers      *Subscribers       `json:"subscribers"`  // null without topology.subscribers
	MemoryLimit      *MemoryLimit       `json:"memory_limit"` // null without topology.memory_limit
	Effect           *Effect            `json:"effect"`       // side effects outside the database; null if there are none
	Publish          Publish            `json:"publish"`
	Signals          Signals            `json:"signals"`
	Process          Process            `json:"process"`
	Traces           *Traces            `json:"traces"` // null unless tracing was on

	Observed    Observed `json:"observed"`
	NotMeasured []string `json:"not_measured,omitempty"` // paths of counts that are null in JSON, and 0 here; see OmitUnobserved

	Dir   string   `json:"-"` // directory that the result was read from or written to
	Files []string `json:"-"` // the run's files in Dir, for the summary
}

// Run identifies a run.
type Run struct {
	ID         string            `json:"id"`
	Name       string            `json:"name"` // name of the profile
	StartedAt  time.Time         `json:"started_at"`
	FinishedAt time.Time         `json:"finished_at"`
	Labels     map[string]string `json:"labels"`
	Version    string            `json:"version"`
	Revision   string            `json:"revision"`
	Seed       uint64            `json:"seed"` // the effective seed, never 0
	ExitCode   int               `json:"exit_code"`
	Kept       bool              `json:"kept"`      // the run's virtual host and schema were left on the servers
	LoadMode   string            `json:"load_mode"` // "open" (arrivals follow a schedule) or "closed" (they do not); "" in older results
	Instances  []Instance        `json:"instances"`
	Replays    []Replay          `json:"replays"`   // files of replayed arrival times
	Shortened  *Shortened        `json:"shortened"` // null unless a search or a sweep has ended the load early
}

// Shortened says why a run's load was ended early. Such a run answers only one question.
type Shortened struct {
	Objective string `json:"objective"` // what the run was certain to miss
	Reason    string `json:"reason"`
}

// Replay is a file of arrival times.
type Replay struct {
	File     string `json:"file"` // as the profile names it
	SHA256   string `json:"sha256"`
	Arrivals int64  `json:"arrivals"` // arrivals in the file; the run may have ended before the last
}

// Instance is a spillway process that took part in the run.
type Instance struct {
	ID      int    `json:"id"`      // 0-based
	Offered int64  `json:"offered"` // messages that this instance offered
	Name    string `json:"name"`    // "" in a single-instance run
	Role    string `json:"role"`    // "load" or "work"; "" in a single-instance run

	CPUSeconds        *float64 `json:"cpu_seconds"`         // null in a single-instance run, which has Process.CPUSeconds
	ClockErrorSeconds *float64 `json:"clock_error_seconds"` // maximum clock error; null in a single-instance run
}

// Environment describes the machine and servers of the run.
type Environment struct {
	Host      Host     `json:"host"`
	Broker    Broker   `json:"broker"`
	Postgres  Postgres `json:"postgres"`
	Go        string   `json:"go"`
	Colocated bool     `json:"colocated"` // generator, broker and database on one machine
}

// Host is the generator's machine.
type Host struct {
	OS           string   `json:"os"`
	Kernel       string   `json:"kernel"`
	CPUs         int      `json:"cpus"`
	MemoryBytes  int64    `json:"memory_bytes"`
	StealRatio   *float64 `json:"steal_ratio"`   // share of CPU time taken by the hypervisor; null when unknown
	FsyncSeconds *float64 `json:"fsync_seconds"` // median of a small write and fsync; null when not measured
}

// Broker is the message broker.
type Broker struct {
	Product string `json:"product"`
	Version string `json:"version"`
	Nodes   *int64 `json:"nodes"`  // null when unknown, as without the management API
	Synced  *bool  `json:"synced"` // whether confirms wait for fsync; null when unknown
}

// Postgres is the database, with the settings that affect throughput.
type Postgres struct {
	Version  string            `json:"version"`
	Settings map[string]string `json:"settings"`
}

// Phase is one phase of the run. Times are seconds since the run's start.
type Phase struct {
	Name         string  `json:"name"`
	StartSeconds float64 `json:"start_seconds"`
	EndSeconds   float64 `json:"end_seconds"`
}

// Fault is an injected fault, with the evidence that it took effect.
type Fault struct {
	Kind         string   `json:"kind"`
	StartSeconds float64  `json:"start_seconds"` // since the run's start
	EndSeconds   float64  `json:"end_seconds"`
	Evidence     Evidence `json:"evidence"` // observations in the window, such as errors or blocked_seconds
	Storm        *Storm   `json:"storm"`    // null if the fault caused no retries, or is no disruption

	// Class is the only message class that the fault hit. It is "" if it hit all, and in older results.
	Class string `json:"class,omitempty"`
	// Workers is the number of workers that it hit. It is 0 if it hit all, and in older results.
	Workers int `json:"workers,omitempty"`

	// NotMet names the types of message, and their writes, that a fault of the database was not seen to meet.
	NotMet []string `json:"not_met,omitempty"`

	// OldestAgeSeconds is the highest age of a message that waited for this fault, more than for
	// any other. It is null if ages were not measured, and in older results.
	OldestAgeSeconds *float64 `json:"oldest_age_seconds"`
}

// Traces describes the traces that were exported.
type Traces struct {
	Every       int64           `json:"every"`        // one in this many messages is sampled, whatever its outcome
	Made        int64           `json:"made"`         // number of messages with a trace
	LeftOut     int64           `json:"left_out"`     // messages whose trace was dropped for lack of capacity or time
	UnsentSpans int64           `json:"unsent_spans"` // spans that the receiver did not accept
	Messages    []TracedMessage `json:"messages"`     // up to ten each of the lost, slowest and parked
}

// TracedMessage is a notable message and its trace.
type TracedMessage struct {
	Why       string   `json:"why"` // "lost", "slowest" or "parked"
	Seq       int64    `json:"seq"`
	MessageID string   `json:"message_id"`
	TraceID   string   `json:"trace_id"`
	Seconds   *float64 `json:"seconds"` // from when it was due until it took effect or was parked; null if lost
	Reason    string   `json:"reason"`  // why it was parked
}

// Verdict is the outcome of a run. The zero value is no verdict, so an unset one never reads as a
// pass.
type Verdict string

// The verdicts.
const (
	Pass    Verdict = "pass"
	Fail    Verdict = "fail"    // a guarantee broken, or a threshold missed
	Invalid Verdict = "invalid" // the measurement cannot be trusted

	// Interrupted stands in place of a verdict if an interrupt has left the run without one.
	Interrupted Verdict = "interrupted"
)

// Exit codes of every command, also recorded in a result. If several apply to a run, the precedence is
// 4, 5, 3; an interrupt turns all but 4 and a final miss into 130. For a series of drills, see drill.ExitCode.
const (
	ExitPass        = 0
	ExitInternal    = 1
	ExitUsage       = 2 // flags or profile
	ExitMissed      = 3 // a threshold or gate failed
	ExitBroken      = 4 // a message was lost, or an effect is duplicated or missing
	ExitInvalid     = 5 // the measurement cannot be trusted, or is undecided
	ExitEnvironment = 6 // a server is unreachable or too old, or denies access
	ExitInterrupted = 130
)

// Word returns the verdict for display: PASS, FAIL, INVALID, INTERRUPTED or NO VERDICT.
func (v Verdict) Word() string {
	return cmp.Or(map[Verdict]string{Pass: "PASS", Fail: "FAIL", Invalid: "INVALID", Interrupted: "INTERRUPTED"}[v], "NO VERDICT")
}

// Measured reports whether the numbers of a run are usable: it was not interrupted, and is invalid for
// nothing but an undecided threshold.
func (r *Result) Measured() bool {
	return (r.Verdict == Pass || r.Unmet()) && !r.Interrupted()
}

// Interrupted reports whether the run was interrupted. It checks the findings too, because a broken
// guarantee or a final miss takes precedence in the exit code.
func (r *Result) Interrupted() bool {
	return r.HasFinding(CodeInterrupted) || r.Run.ExitCode == ExitInterrupted
}

// BrokeGuarantee reports whether messages were lost, or effects duplicated or missing, beyond what
// the profile expects.
func (r *Result) BrokeGuarantee() bool { return r.Run.ExitCode == ExitBroken }

// invalidOnlyBy reports whether the run is invalid and all its errors satisfy matches. Diagnoses
// and errors with the ignored codes do not count.
func invalidOnlyBy(r *Result, matches func(Finding) bool, ignored ...string) (only bool) {
	for _, f := range r.Findings {
		if f.Severity != Error || IsDiagnosis(f.Code) || slices.Contains(ignored, f.Code) {
			continue
		}
		if !matches(f) {
			return false
		}
		only = true
	}
	return only && r.Verdict == Invalid
}

// InvalidOnlyByHost reports whether host issues are the only reason that the run is invalid. It
// ignores missed thresholds and expectations, since the host issues may have caused them.
func (r *Result) InvalidOnlyByHost() bool {
	return invalidOnlyBy(r, Finding.IsHostIssue, CodeThreshold, CodeExpectation)
}

// InvalidOnlyByOwnLimit reports whether spillway itself was the bottleneck and the run has no other
// error. See Finding.IsOwnLimit.
func (r *Result) InvalidOnlyByOwnLimit() bool { return invalidOnlyBy(r, Finding.IsOwnLimit) }

// InvalidOnlyByCPUSteal reports whether CPU steal is the only reason that the run is invalid. Steal
// is transient, so a rerun may succeed.
func (r *Result) InvalidOnlyByCPUSteal() bool {
	return invalidOnlyBy(r, func(f Finding) bool { return f.Code == CodeStolenCPU })
}

// Number converts x for a nullable field. It returns nil for NaN and infinity, which mean "no
// samples".
func Number(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// Seconds converts a duration for a nullable field in seconds.
func Seconds(d time.Duration) *float64 { return Number(d.Seconds()) }

// OrZero returns the value of a nullable field, or 0 if it is null.
func OrZero[N int64 | float64](n *N) N {
	if n == nil {
		return 0
	}
	return *n
}
