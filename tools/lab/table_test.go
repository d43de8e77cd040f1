//go:build all

package main

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestTableOf_marksOtherSetups(t *testing.T) {
	t.Parallel()
	rows := func(measure string) []row { return []row{{label: measure, key: "spillway ms"}} }
	all := []benchmark{{name: "a", rows: rows("first")}, {name: "b", rows: rows("second")}, {name: "c", rows: rows("third")}, {name: "d", rows: rows("fourth")}}
	figures := []round{{"spillway ms": 7}}
	got := must.Get(tableOf(all, records{
		"a": {Measured: "Measured on 2026-01-05 with 2 CPUs: build 1.", Program: "build 1", Rounds: figures},
		"b": {Measured: "Measured on 2026-01-09 with 8 CPUs: build 2.", Program: "build 2", Rounds: figures, Server: "NATS 2"},
		"c": {Measured: "Measured on 2026-01-02 with 2 CPUs: build 3.", Program: "build 3", Rounds: figures},
	}))(t)
	for _, want := range []string{
		"Measured from 2026-01-02 to 2026-01-05 with 2 CPUs: build 1 and build 3. Other brokers: NATS 2.\n\n",
		"| first | 7 ms | - |  | 1 | a |", "| second[^b] |", "| third |", "| fourth | left out: it was not measured |",
		"\n\n[^b]: Measured on 2026-01-09 with 8 CPUs: build 2.\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
}
