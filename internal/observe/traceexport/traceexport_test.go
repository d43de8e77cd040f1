package traceexport_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/trace"
	"spillway/internal/observe/trace/tracetest"
	"spillway/internal/observe/traceexport"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// The audit overrides what the workers reported, or did not report, about a message.
func TestTraces_markParkedAndLostFromAudit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		lost int64
		want []string
	}{
		"all places were read":     {2, []string{"lost 4 ", "lost 5 ", "parked 2 ", "parked 3 permanent"}},
		"one of them was not read": {0, []string{"parked 2 ", "parked 3 permanent", "parked 5 permanent"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			traces := start(t)
			for seq := range int64(6) {
				traces.Arrived(event.Arrival{Seq: seq, Scheduled: time.Second})
				for i, o := range []broker.Outcome{broker.Nacked, broker.Confirmed} {
					traces.Settled(event.Settled{Seq: seq, Sent: time.Second, At: time.Second, Outcome: o, Final: i == 1})
				}
			}
			for _, seq := range []int64{1, 3, 5} {
				traces.Parked(event.Parked{Seq: seq, Attempt: 1, Reason: "permanent", At: 2 * time.Second})
			}
			truth := account.NewTruth(6)
			truth.Stored(0, account.InWork)
			truth.Stored(1, account.InWork) // redriven
			truth.Stored(2, account.InParking)
			truth.Stored(3, account.InParking)
			must.Do(t, traces.Audit(t.Context(), truth))
			var res result.Result
			traces.Report(&lifecycle.Facts{Account: account.Account{Lost: row.lost}}, &res, &validate.Findings{})
			var got []string
			for _, m := range res.Traces.Messages {
				got = append(got, fmt.Sprintf("%s %d %s", m.Why, m.Seq, m.Reason))
			}
			if !slices.Equal(got, row.want) {
				t.Errorf("named are %q, want %q", got, row.want)
			}
		})
	}
}

func start(t *testing.T) *traceexport.Traces {
	t.Helper()
	to := must.Get(trace.ParseEndpoint(tracetest.Start(t).URL, func(string) string { return "" }))(t)
	traces := traceexport.New(trace.Config{
		Endpoint: to, SampleEvery: 1000, Run: "run", Clock: event.ClockAt(time.Now().Add(-time.Minute)), Plan: &topology.Plan{},
		Message: func(int64, time.Duration) broker.Message { return broker.Message{} },
	})
	t.Cleanup(traces.Close)
	return traces
}
