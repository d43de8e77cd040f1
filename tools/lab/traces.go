package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
)

// traceOverhead measures the CPU cost of tracing one message in 100, under the closed-loop load.
func traceOverhead() benchmark {
	return benchmark{
		name:  "traces",
		sides: []side{{"on", measureTraced}, spillwaySide("off", "closed", "load.duration=20s")},
		rows: []row{
			{label: "share of the CPU for traces of one message in 100", key: "on %", summary: mean, wanted: atMost, bound: 3, digits: 1},
			{label: "CPU per message, traces on against off", key: "on us/msg", baseKey: "off us/msg", digits: 3},
		},
	}
}

// traceFuncs matches the functions that build and export traces. It includes the whole HTTP client,
// since nothing else in a run sends much over HTTP.
var traceFuncs = regexp.MustCompile(`^(spillway/internal/(observe/trace|observe/traceexport)|net/http\.\(\*(Transport|persistConn)\))\.`)

// measureTraced runs the load with tracing on. This process receives the traces, so receiving them adds
// nothing to the run's CPU time.
func measureTraced(ctx context.Context) (round, error) {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer receiver.Close()
	return measureProfiled(ctx, traceFuncs, "--otlp", receiver.URL)
}
