package fault_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/fault"
	"spillway/internal/testutil/must"
)

func TestRepeated_spreadsRounds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		started := time.Now()
		var at []time.Duration
		five := func() []fault.Evidence { return []fault.Evidence{{Name: "reconnects", Value: 5}} }
		c := &fault.Repeated{Times: 4, For: 8 * time.Second, Counters: five, Do: func(context.Context) (bool, error) {
			at = append(at, time.Since(started))
			return len(at) > 1, nil // the first round finds no target
		}}
		must.Do(t, errors.Join(c.Available(), c.Inject(t.Context())))
		time.Sleep(8 * time.Second)
		must.Do(t, c.Heal(t.Context()))
		const tick = 50 * time.Millisecond
		if want := []time.Duration{0, tick, 2 * time.Second, 4 * time.Second, 6 * time.Second}; !slices.Equal(at, want) {
			t.Errorf("closed at %v, want %v", at, want)
		}
		if got := c.Evidence(); !slices.Equal(got, []fault.Evidence{{Name: "reconnects", Value: 5}, {Name: "rounds", Value: 4, Informative: true}}) {
			t.Errorf("marks %v", got)
		}
	})
}

func TestRepeated_failsWithTooFewRounds(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		cut  bool
		want bool
	}{
		"the window is over":  {false, true},
		"the run was stopped": {true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			asked := 0
			c := &fault.Repeated{Times: 4, For: 8 * time.Second, Do: func(context.Context) (bool, error) {
				asked++
				return asked <= 2, nil // later rounds find no target
			}}
			must.Do(t, c.Inject(ctx))
			time.Sleep(3 * time.Second) // two of the four rounds
			if row.cut {
				stop()
			}
			if err := c.Heal(context.WithoutCancel(ctx)); (err != nil) != row.want {
				t.Errorf("%s: Heal returned %v", name, err)
			}
		})
	}
}

// TestRepeated_countsLateRound covers a busy machine: the last round outlasts the window.
func TestRepeated_countsLateRound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &fault.Repeated{Times: 2, For: 4 * time.Second, Counters: func() []fault.Evidence { return nil }, Do: func(context.Context) (bool, error) {
			time.Sleep(3 * time.Second)
			return true, nil
		}}
		must.Do(t, c.Inject(t.Context()))
		time.Sleep(4 * time.Second)
		if err := c.Heal(t.Context()); err != nil || c.Evidence()[0].Value != 2 {
			t.Errorf("Heal returned %v after %v", err, c.Evidence())
		}
	})
}

func TestRepeated_pingsBeforeAndAfter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		rounds, well := 0, time.Now().Add(time.Hour)
		c := &fault.Repeated{
			Times: 1, For: time.Second,
			Do: func(context.Context) (bool, error) { rounds++; return true, nil },
			Ping: func(context.Context) error {
				if time.Now().Before(well) {
					return errInject
				}
				return nil
			},
		}
		if err := c.Inject(t.Context()); !errors.Is(err, errInject) || rounds != 0 {
			t.Errorf("of what was ill before: %v after %d rounds", err, rounds)
		}
		well = time.Now()
		must.Do(t, c.Inject(t.Context()))
		time.Sleep(time.Second)
		well = time.Now().Add(2 * time.Second)
		if err := c.Heal(t.Context()); err != nil || !time.Now().Equal(well) || rounds != 1 {
			t.Errorf("healed %v after it was well again, with %v and %d rounds", time.Since(well), err, rounds)
		}
	})
}
