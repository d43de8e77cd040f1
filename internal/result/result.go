// Package result is what a run leaves behind: result.json, series.csv, and the summary that a person reads. It knows the
// shape of the files, looks numbers up in them by path, and holds thresholds against them. It measures nothing and
// judges nothing else: experiment fills a Result, report, compare and gate read one.
//
// Invariants: keys are added, never renamed (a golden file lists them all); every time is in seconds and every size in
// bytes; NaN and infinity are never written; what was not measured is null, never 0.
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
	Schema      string             `json:"schema"`
	Run         Run                `json:"run"`
	Environment Environment        `json:"environment"`
	Profile     json.RawMessage    `json:"profile"` // the effective profile, durations in seconds
	Phases      []Phase            `json:"phases"`
	Faults      []Fault            `json:"faults"`
	Verdict     Verdict            `json:"verdict"`
	Findings    []Finding          `json:"findings"`
	Thresholds  []ThresholdOutcome `json:"thresholds"`
	Messages    Messages           `json:"messages"`
	Rates       Rates              `json:"rates"`
	Latency     Latencies          `json:"latency_seconds"`
	Stages      *Stages            `json:"stages_seconds"` // null in results of earlier releases, like the next two
	Utilization *Utilization       `json:"utilization"`
	Bottleneck  *Bottleneck        `json:"bottleneck"`
	OldestAge   OldestAges         `json:"oldest_age_seconds"`
	Backlog     *Backlog           `json:"backlog"` // null without load.backlog
	RetryStorm  Storm              `json:"retry_storm"`
	Errors      *Errors            `json:"errors"`  // null where the handlers cannot be seen
	Service     *UserService       `json:"service"` // null without a user's own
	Inbox       Inbox              `json:"inbox"`
	Order       *Order             `json:"order"`      // null when no event could overtake another
	Redrive     *Redrive           `json:"redrive"`    // null without that phase
	Subscriber  *Subscriber        `json:"subscriber"` // null without one
	Effect      *Effect            `json:"effect"`     // beyond the database; null without
	Publish     Publish            `json:"publish"`
	Signals     Signals            `json:"signals"`
	Process     Process            `json:"process"`
	Traces      *Traces            `json:"traces"` // null when none were asked for

	NotMeasured []string `json:"not_measured,omitempty" result:"nullable"` // paths of counts that are null in JSON, and 0 here

	Dir   string   `json:"-"` // the folder that the result was read from or written to
	Files []string `json:"-"` // the run's files in it, for the summary
}

// Run says which run this is.
type Run struct {
	ID         string            `json:"id"`
	Name       string            `json:"name"` // of the profile
	StartedAt  time.Time         `json:"started_at"`
	FinishedAt time.Time         `json:"finished_at"`
	Labels     map[string]string `json:"labels"`
	Version    string            `json:"version"`
	Revision   string            `json:"revision"`
	Seed       uint64            `json:"seed"` // the one that was used, never 0
	ExitCode   int               `json:"exit_code"`
	Kept       bool              `json:"kept"`      // its virtual host and schema were left on the servers
	LoadMode   string            `json:"load_mode"` // "open", or "closed": without a schedule; "" in results before there were modes
	Instances  []Instance        `json:"instances"`
	Replays    []Replay          `json:"replays"` // files that arrivals were taken from; empty for none
}

// Replay is a file of arrival times.
type Replay struct {
	File     string `json:"file"` // as the profile names it
	SHA256   string `json:"sha256"`
	Arrivals int64  `json:"arrivals"` // in the file; the run may have ended before the last
}

// Instance is one spillway that shared the run.
type Instance struct {
	ID      int    `json:"id"`      // from 0
	Offered int64  `json:"offered"` // messages
	Name    string `json:"name"`    // "" in a run of one
	Role    string `json:"role"`    // "load" or "work"; "" in a run of one, which does both

	CPUSeconds        *float64 `json:"cpu_seconds"`         // null in a run of one, whose are in process
	ClockErrorSeconds *float64 `json:"clock_error_seconds"` // by which its times may be wrong at most; null in a run of one
}

// SharedBy says how many other instances took part; "" for a run of one.
func (r *Run) SharedBy() string {
	n := map[string]int{}
	for _, i := range r.Instances {
		n[i.Role]++
	}
	return Instances(n["load"], n["work"])
}

// Environment is what the run ran on.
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
	StealRatio   *float64 `json:"steal_ratio"`   // CPU time that the hypervisor took, of all; null when unknown
	FsyncSeconds *float64 `json:"fsync_seconds"` // median of a small write and fsync; null when not measured
}

// Broker is the message broker.
type Broker struct {
	Product string `json:"product"`
	Version string `json:"version"`
	Nodes   *int64 `json:"nodes"`  // null when not known, without the management API
	Synced  *bool  `json:"synced"` // whether a message was on disk when it was confirmed; null when not known
}

// Postgres is the database, with the settings that bear on throughput.
type Postgres struct {
	Version  string            `json:"version"`
	Settings map[string]string `json:"settings"`
}

// Phase is one stretch of the run. Times are seconds since the run's start.
type Phase struct {
	Name         string  `json:"name"`
	StartSeconds float64 `json:"start_seconds"`
	EndSeconds   float64 `json:"end_seconds"`
}

// Fault is one failure on purpose, and what proves that it happened.
type Fault struct {
	Kind         string             `json:"kind"`
	StartSeconds float64            `json:"start_seconds"` // since the run's start
	EndSeconds   float64            `json:"end_seconds"`
	Evidence     map[string]float64 `json:"evidence"` // marks inside the window by name, such as errors or blocked_seconds
	Storm        *Storm             `json:"storm"`    // null when the fault set off no retries
}

// Traces is what was sent to a receiver of traces.
type Traces struct {
	Every       int64           `json:"every"`        // one message in so many has one, whatever became of it
	Made        int64           `json:"made"`         // messages with one
	LeftOut     int64           `json:"left_out"`     // messages whose notes or trace found no room or no time
	UnsentSpans int64           `json:"unsent_spans"` // that the receiver did not take
	Messages    []TracedMessage `json:"messages"`     // the lost, the slowest and the parked, ten of each at most
}

// TracedMessage is a message that somebody may look for.
type TracedMessage struct {
	Why       string   `json:"why"` // "lost", "slowest" or "parked"
	Seq       int64    `json:"seq"`
	MessageID string   `json:"message_id"`
	TraceID   string   `json:"trace_id"`
	Seconds   *float64 `json:"seconds"` // from when it was due to its effect or the parking lot; null for a lost one
	Reason    string   `json:"reason"`  // of a parked one
}

// Verdict is the outcome of a run. The empty verdict is none, so that a forgotten one never reads as a pass.
type Verdict string

// The verdicts.
const (
	Pass    Verdict = "pass"
	Fail    Verdict = "fail"    // a guarantee broken, or a threshold missed
	Invalid Verdict = "invalid" // the measurement cannot be trusted
)

// Exit codes of every verb, and of the run in a result. Where several apply: 4 before 5 before 3 before 130.
const (
	ExitPass        = 0
	ExitInternal    = 1
	ExitUsage       = 2 // flags or profile
	ExitMissed      = 3 // a threshold or gate failed
	ExitBroken      = 4 // a guarantee: a message lost, an effect doubled or missing
	ExitInvalid     = 5 // the measurement cannot be trusted, or is undecided
	ExitEnvironment = 6 // unreachable, refused, too old, missing rights
	ExitInterrupted = 130
)

// Word returns a verdict as it is shown: PASS, FAIL, INVALID or NO VERDICT.
func (v Verdict) Word() string {
	return cmp.Or(map[Verdict]string{Pass: "PASS", Fail: "FAIL", Invalid: "INVALID"}[v], "NO VERDICT")
}

// Measured reports whether the figures of a run stand for something: it was neither invalid nor cut off by hand.
func (r *Result) Measured() bool {
	return (r.Verdict == Pass || r.Verdict == Fail) && !r.Interrupted()
}

// Interrupted reports whether a run was cut off by hand. Where something else was wrong, too, the exit code says that instead.
func (r *Result) Interrupted() bool {
	_, cut := r.Said(CodeInterrupted)
	return cut || r.Run.ExitCode == ExitInterrupted
}

// Said returns the message of the first finding with a code, and whether there is one.
func (r *Result) Said(code string) (message string, said bool) {
	if i := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Code == code }); i >= 0 {
		return r.Findings[i].Message, true
	}
	return "", false
}

// FirstError returns the message of the heaviest error that a run found, "" without any: those of guarantees come before all others.
func (r *Result) FirstError() string {
	for _, f := range r.Findings {
		if f.Severity == Error {
			return f.Message
		}
	}
	return ""
}

// BrokeGuarantee reports whether messages were lost, or effects doubled or missing, beyond what the profile declares.
func (r *Result) BrokeGuarantee() bool { return r.Run.ExitCode == ExitBroken }

// Severity says how much a finding weighs.
type Severity string

// The severities.
const (
	Info    Severity = "info"
	Warning Severity = "warning"
	Error   Severity = "error" // decides the verdict, or is the diagnosis of an error that does
)

// Codes of findings that other packages look for.
const (
	CodeExpectation  = "expectation" // the account is not what the profile expects
	CodeThreshold    = "threshold"
	CodeInterrupted  = "interrupted"
	CodeFellBehind   = "fell-behind"
	CodeDisconnected = "disconnected" // connections ended without a fault
	CodeAuditor      = "auditor"      // what a second account of the run says of it
)

// Finding is one thing that a reader should know.
type Finding struct {
	Severity Severity `json:"severity"`
	Code     string   `json:"code"` // from a closed set, for programs
	Message  string   `json:"message"`
}

// OwnLimit reports whether the finding says that spillway itself was the bottleneck, on the machine that it ran on, and not what it tested.
func (f Finding) OwnLimit() bool {
	return slices.Contains([]string{"generator-lagged", "publisher-slow", "own-cpu", "goroutines-waited", "threads-waited", "throttled-cpu"}, f.Code)
}

// OfMachine reports whether the finding is about what this machine did to the measurement, or another that shared the run. It spoils times and rates, and no account.
func (f Finding) OfMachine() bool {
	return f.OwnLimit() || slices.Contains([]string{"clock-stepped", "gc-pauses", "stolen-cpu", "probe-gap", "clocks-apart", "events-late"}, f.Code)
}

// only reports whether the measurement is invalid for nothing but errors of a kind. Errors with some codes do not count.
func (r *Result) only(kind func(Finding) bool, without ...string) (only bool) {
	for _, f := range r.Findings {
		if f.Severity != Error || IsDiagnosis(f.Code) || slices.Contains(without, f.Code) {
			continue
		}
		if !kind(f) {
			return false
		}
		only = true
	}
	return only && r.Verdict == Invalid
}

// OnlyMachine reports whether the measurement is invalid for nothing but what its machine did, and what was held to figures that this spoilt.
func (r *Result) OnlyMachine() bool {
	return r.only(Finding.OfMachine, CodeThreshold, CodeExpectation)
}

// OnlyOwnLimit reports whether spillway itself was the bottleneck, and nothing else is wrong with the run: see Finding.OwnLimit.
func (r *Result) OnlyOwnLimit() bool { return r.only(Finding.OwnLimit) }

// OnlyNeighbours reports whether the measurement is invalid for nothing but what other machines took on the same host: bad luck, which passes.
func (r *Result) OnlyNeighbours() bool {
	return r.only(func(f Finding) bool { return f.Code == "stolen-cpu" })
}

// ThresholdOutcome is one threshold and what was observed.
type ThresholdOutcome struct {
	Expression string   `json:"expression"`
	Observed   *float64 `json:"observed"` // null when there were no samples, which fails, and for a word
	OK         bool     `json:"ok"`
	Word       string   `json:"observed_word"` // of a threshold on a word; "" when there was none, which fails
}

// Text returns what was observed, in the unit of the threshold; "" when there were no samples.
func (t ThresholdOutcome) Text() string {
	if t.Observed == nil {
		return t.Word
	}
	return ValueText(t.Expression, *t.Observed)
}

// Number returns a measure for a field that may be null: nil for NaN and infinity, which stand for "no samples".
func Number(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// Seconds returns a duration as a measure in seconds.
func Seconds(d time.Duration) *float64 { return Number(d.Seconds()) }
