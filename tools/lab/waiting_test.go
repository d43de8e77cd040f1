//go:build all

package main

import (
	"maps"
	"testing"
	"time"

	"spillway/internal/result"
)

func TestThePartsOfTheOverheadAddUp(t *testing.T) {
	t.Parallel()
	r := &result.Result{Phases: []result.Phase{
		{Name: "load", StartSeconds: 0.5, EndSeconds: 5.5}, {Name: "drain", StartSeconds: 5.5, EndSeconds: 7.5}, {Name: "audit", StartSeconds: 8, EndSeconds: 10.5},
	}}
	r.Run.FinishedAt = time.Unix(111, 0)
	want := round{"overhead s": 10, "before s": 1, "drain s": 2, "audit s": 3, "after s": 4}
	if got := overheadOf(r, time.Unix(100, 0), time.Unix(115, 0)); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
