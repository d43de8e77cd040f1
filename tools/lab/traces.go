package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
)

// traces measures the CPU cost of tracing one message in 100, under the closed-loop load.
func traces() benchmark {
	return benchmark{
		name:  "traces",
		sides: []side{{"on", traced}, spillway("off", "closed", "load.duration=20s")},
		rows: []row{
			{measure: "share of the CPU for traces of one message in 100", ours: "on %", summary: mean, wanted: atMost, bound: 3, digits: 1},
			{measure: "CPU per message, traces on against off", ours: "on us/msg", against: "off us/msg", digits: 3},
		},
	}
}

// traceMaker matches the functions that build and export traces. It includes the whole HTTP client,
// since nothing else in a run sends much over HTTP.
var traceMaker = regexp.MustCompile(`^(spillway/internal/(measure/trace|experiment/traceexport)|net/http\.\(\*(Transport|persistConn)\))\.`)

// traced runs the load with tracing on. This process receives the traces, so receiving them adds
// nothing to the run's CPU time.
func traced(ctx context.Context) (round, error) {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer receiver.Close()
	return profiled(ctx, traceMaker, "--otlp", receiver.URL)
}
