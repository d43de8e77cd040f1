package gatetest

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// The statements of a Service, and the number of messages in its runs.
const (
	SQLPrice  = "select id, cents from prices where id = $1"
	SQLOutbox = "select * from outbox for update skip locked"
	Messages  = 200
)

// Service describes a build, and the run of it that is being made.
type Service struct {
	Pair                 int
	Handler, CPU, Leak   float64 // per message
	Commits, Publishes   float64
	Heartbeats           float64 // publishes per second without messages
	Tail                 float64 // added to the p99
	Statements           []result.Statement
	Tables               []result.Table
	Warnings             []string // codes of findings
	Unread               string
	Busy, Invalid, Stuck bool
}

// Runs adds a statement with its calls and blocks per message, and its calls per second without
// messages.
func (s *Service) Runs(text string, calls, blocks, idle float64) {
	s.Statements = append(s.Statements, result.Statement{
		Text:               text,
		Calls:              int64(calls * Messages),
		Rows:               int64(min(calls, blocks) * Messages),
		Blocks:             int64(blocks * Messages),
		IdleCallsPerSecond: &idle,
	})
}

// Result returns a run of 4 s. On a busy machine, the noise grows with the percentile, and some
// runs have a queue.
func (s *Service) Result(id string, source *rand.Rand) *result.Result {
	noisy := func(x, noise float64) *float64 {
		if !s.Busy {
			noise = 0.005
		}
		return new(x * math.Exp(noise*source.NormFloat64()))
	}
	queue := 0.0
	if s.Busy && source.Float64() < 0.1 {
		queue = 0.1 * source.Float64()
	}
	w := &result.Work{
		Messages:               Messages,
		Seconds:                4,
		CommitsPerMessage:      &s.Commits,
		PublishesPerMessage:    &s.Publishes,
		IdlePublishesPerSecond: &s.Heartbeats,
	}
	r := &result.Result{
		Verdict:    result.Pass,
		Run:        result.Run{ID: id, Name: "shop"},
		Profile:    json.RawMessage(`{"service":{"queue":"orders"}}`),
		Work:       w,
		Messages:   result.Messages{Offered: Messages, Applied: Messages},
		Rates:      result.Rates{Applied: noisy(50, 0.02)},
		RetryStorm: result.Storm{Amplification: new(1.0)},
		Latency: result.Latencies{Sojourn: &result.Latency{
			P1:  new(*noisy(s.Handler+0.004, 0.025) + queue),
			P50: *noisy(s.Handler+0.01, 0.15) + 2*queue,
			P99: *noisy(0.1, 0.3) + 3*queue + s.Tail,
		}},
		Inbox:   result.Inbox{WALBytesPerMessage: noisy(700*s.Commits, 0.05)},
		Process: result.Process{AllocationsPerMessage: new(100 * float64(s.Pair) * s.Handler)},
		Service: &result.UserService{
			LatencyEnd:                  result.EndCommit,
			CPUSecondsPerMessage:        noisy(s.CPU, 0.05),
			MemoryPeakBytes:             noisy(100e6+s.Leak*Messages, 0.02),
			MemoryGrowthBytesPerMessage: noisy(s.Leak, 0.05),
		},
	}
	if s.Busy {
		r.Process.OthersShareOfMachine = new(0.9)
	}
	if s.Invalid {
		r.Verdict = result.Invalid
	}
	for _, code := range s.Warnings {
		r.Findings = append(r.Findings, result.Finding{Severity: result.Warning, Code: code, What: "the evidence"})
	}
	w.Tables = s.Tables
	if s.Unread != "" {
		r.Findings = []result.Finding{{Severity: result.Info, Code: result.CodeStatementsUnread, What: s.Unread}}
		return r
	}
	w.Statements = s.Statements
	w.StatementsPerMessage = new(0.0)
	w.RowsPerMessage = new(0.0)
	w.BlocksPerMessage = new(0.0)
	for i, st := range w.Statements {
		*w.StatementsPerMessage += float64(st.Calls) / Messages
		*w.RowsPerMessage += float64(st.Rows) / Messages
		*w.BlocksPerMessage += float64(st.Blocks) / Messages
		if s.Stuck {
			w.Statements[i].IdleCallsPerSecond = nil
		}
	}
	return r
}

// Gated runs a gate with counts on a busy machine. both and change may be nil; change is the
// candidate's.
func Gated(t *testing.T, seed uint64, both, change func(*Service)) *gate.Report {
	t.Helper()
	source := rand.New(rand.NewPCG(seed, seed))
	run := func(_ context.Context, step compare.Step) (*result.Result, error) {
		s := &Service{Pair: step.Pair, Handler: 0.02, CPU: 0.002, Commits: 1, Busy: true}
		s.Runs(SQLPrice, 1, 3, 0)
		s.Runs("insert into orders values ($1)", 1, 8, 0)
		if both != nil {
			both(s)
		}
		if change != nil && step.Side == compare.B {
			change(s)
		}
		return s.Result(fmt.Sprint(step), source), nil
	}
	return must.Get(gate.Gate{
		Policy:    gate.Default(),
		Counts:    true,
		StopEarly: true,
	}.Run(t.Context(), compare.Loop{Pairs: 15, Run: run}))(t)
}

// NPlusOne makes a service run SQLPrice eleven times per message.
func NPlusOne(s *Service) {
	s.Statements = s.Statements[1:]
	s.Runs(SQLPrice, 11, 33, 0)
}
