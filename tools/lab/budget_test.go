//go:build all

package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWithinBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cases := []string{"a", "b", "c", "d", "e"}
		study := func(flags string) (measured, leftOut []string, took time.Duration, err error) {
			o, _ := parse(strings.Fields(flags))
			began := time.Now()
			measured, err = withinBudget(t.Context(), o, cases, strings.Clone, func(ctx context.Context, c string) (string, error) {
				select {
				case <-time.After(time.Minute):
				case <-ctx.Done(): // like a run that ends early, with figures
				}
				return c, nil
			})
			return measured, o.budget.leftOut, time.Since(began), err
		}

		for _, flags := range []string{"-seed 1", "-seed 1 -budget 6m"} {
			if measured, leftOut, _, err := study(flags); !slices.Equal(measured, cases) || leftOut != nil || err != nil {
				t.Errorf("%s: measured %v, left out %v: %v", flags, measured, leftOut, err)
			}
		}

		measured, leftOut, took, _ := study("-seed 1 -budget 150s")
		if all := slices.Sorted(slices.Values(slices.Concat(measured, leftOut))); len(measured) != 2 || !slices.Equal(all, cases) || took != 150*time.Second {
			t.Errorf("measured %v and left out %v in %v", measured, leftOut, took)
		}
		if other, _, _, _ := study("-seed 2 -budget 150s"); slices.Equal(other, measured) {
			t.Errorf("another seed also measures %v", other)
		}
		if _, _, _, err := study("-budget 1s"); !errors.Is(err, errNoCaseFits) {
			t.Errorf("a study without a case ends with %v", err)
		}
	})
}

func TestGradeShare(t *testing.T) {
	t.Parallel()
	for counts, want := range map[[3]int]string{
		{36, 40, 0}: "met", {35, 40, 0}: missed, {0, 0, 0}: missed, {10, 10, 30}: tooFewCases, {6, 10, 30}: tooFewCases, {5, 10, 30}: missed,
	} {
		if got := gradeShare(counts[0], counts[1], counts[2], 0.9); got != want {
			t.Errorf("good, measured and left out %v: %s, want %s", counts, got, want)
		}
	}
}
