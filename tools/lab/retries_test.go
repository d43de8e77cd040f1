//go:build all

package main

import (
	"strings"
	"testing"
)

func TestOnlyWhatDiffersForCertainIsBold(t *testing.T) {
	t.Parallel()
	measured := &record{Measured: "Measured today."}
	for i := range comparisonRounds {
		x := float64(i)
		measured.Rounds = append(measured.Rounds, round{
			"a oldest_age_seconds.unsettled.max": 1 + x/10, "b oldest_age_seconds.unsettled.max": 2 + x/10, "c oldest_age_seconds.unsettled.max": 1.4 + x/10,
			"a retry_storm.peak_returns_per_second": 100 + 10*x, "b retry_storm.peak_returns_per_second": 140 - 10*x,
		})
	}
	delete(measured.Rounds[0], "c oldest_age_seconds.unsettled.max")
	table := retryTable([]side{{name: "a"}, {name: "b"}, {name: "c"}}, measured)
	for _, want := range []string{
		"| setting | oldest message, s | peak returns/s |\n",
		"| a | 1.2 (1.0 to 1.4) | 120 (100 to 140) |\n",
		"| b | **2.2 (2.0 to 2.4)** | 120 (100 to 140) |\n", // the same returns in another order
		"| c | 1.6 (1.5 to 1.8), 4 of 5 runs | - |\n",
	} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
}
