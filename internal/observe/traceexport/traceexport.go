// Package traceexport is the part of a run that exports message traces and lists the notable ones
// in the result.
package traceexport

import (
	"context"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/trace"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Traces observes the run's messages and exports their traces.
type Traces struct {
	lifecycle.None
	*trace.Recorder

	cfg   trace.Config
	truth *account.Truth // what the audit found
}

// New returns a part that is ready to observe events.
func New(cfg trace.Config) *Traces { return &Traces{Recorder: trace.New(cfg), cfg: cfg} }

// Close closes the recorder.
func (t *Traces) Close() { t.Recorder.Close() }

// Audit keeps truth for Report, and adds nothing to it.
func (t *Traces) Audit(_ context.Context, truth *account.Truth) error {
	t.truth = truth
	return nil
}

// Report exports the traces that depend on the audit, and lists example traces in the result.
func (t *Traces) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	sum := t.End(func(seq int64, reportedParked bool) string {
		switch found := t.truth.Found(seq); {
		case !found && facts.Account.Lost > 0: // a missing message counts as lost only if the audit has proved a loss
			return trace.Lost
		case !found && reportedParked, t.truth.Parked(seq):
			return trace.Parked
		default:
			return ""
		}
	})
	res.Traces = &result.Traces{
		Every: t.cfg.SampleEvery, Made: sum.Traced, LeftOut: sum.Dropped, UnsentSpans: sum.Unsent, Messages: make([]result.TracedMessage, len(sum.Examples)),
	}
	for i, m := range sum.Examples {
		res.Traces.Messages[i] = result.TracedMessage{Why: m.Why, Seq: m.Seq, MessageID: m.MessageID, TraceID: m.TraceID, Reason: m.Reason}
		if m.Took > 0 {
			res.Traces.Messages[i].Seconds = result.Seconds(m.Took)
		}
	}
	if sum.Unsent > 0 {
		f.Warn(result.CodeTracesUnsent, "%v did not accept %d of %d spans: %v", t.cfg.Endpoint, sum.Unsent, sum.Sent+sum.Unsent, sum.Err)
	}
}
