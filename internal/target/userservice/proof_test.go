package userservice

import "testing"

func TestFirstError_isOfTheRunsDatabase(t *testing.T) {
	t.Parallel()
	const log = `2026-01-02 03:04:05.000 UTC [1] LOG:  checkpoint starting
2026-01-02 03:04:05.000 UTC [2] app@spillway_b ERROR:  of another run
2026-01-02 03:04:05.000 UTC [3] app@spillway_a ERROR:  column "sku" does not exist
2026-01-02 03:04:05.000 UTC [3] app@spillway_a ERROR:  current transaction is aborted
`
	for database, want := range map[string]string{"spillway_a": `ERROR: column "sku" does not exist`, "spillway_c": "", "": ""} {
		if got := firstError(log, database); got != want {
			t.Errorf("%q: %q, want %q", database, got, want)
		}
	}
}
