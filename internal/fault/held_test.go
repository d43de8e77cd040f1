package fault_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/fault"
	"spillway/internal/testutil/must"
)

// holding is a fake fault that records its calls.
func holding(calls *[]string, well func() error, releaseErr error) *fault.HeldFault {
	return &fault.HeldFault{
		Name: "h", Counters: func() []fault.Evidence { return []fault.Evidence{{Name: "m", Value: 1}} },
		Ping: func(context.Context) error { return well() },
		Hold: func(context.Context) (func(context.Context) error, error) {
			*calls = append(*calls, "hold")
			return func(context.Context) error {
				*calls = append(*calls, "release")
				return releaseErr
			}, nil
		},
	}
}

func TestHeldFault_releasesOnce(t *testing.T) {
	t.Parallel()
	var calls []string
	h := holding(&calls, func() error { return nil }, nil)
	must.Do(t, errors.Join(h.Available(), h.Inject(t.Context()), h.Heal(t.Context()), h.Heal(t.Context())))
	want(t, "calls", calls, []string{"hold", "release"})
	if h.Kind() != "h" || h.Evidence()[0].Name != "m" {
		t.Errorf("kind %q, marks %v", h.Kind(), h.Evidence())
	}
}

func TestHeldFault_waitsUntilHealthyAndDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		well := time.Now().Add(time.Hour)
		h := holding(&calls, func() error {
			if time.Now().Before(well) {
				return errHeal
			}
			return nil
		}, nil)
		if err := h.Inject(t.Context()); !errors.Is(err, errHeal) || len(calls) != 0 {
			t.Errorf("%v after %v", err, calls)
		}
		well = time.Now().Add(2 * time.Second) // from an earlier fault
		if err := h.Inject(t.Context()); err != nil || len(calls) != 1 || time.Now().Before(well) {
			t.Errorf("of what becomes well again: %v after %v", err, calls)
		}
		h.NotBefore = time.Now().Add(time.Minute)
		if err := h.Inject(t.Context()); err != nil || len(calls) != 2 || !time.Now().Equal(h.NotBefore) {
			t.Errorf("%v after %v, %v away from its time", err, calls, time.Since(h.NotBefore))
		}
	})
}

func TestHeldFault_healWaitsForPing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		var well time.Time
		h := holding(&calls, func() error {
			if time.Now().Before(well) {
				return errHeal
			}
			return nil
		}, nil)
		must.Do(t, h.Inject(t.Context()))
		started := time.Now()
		well = started.Add(time.Second)
		if err := h.Heal(t.Context()); err != nil || time.Since(started) != time.Second {
			t.Errorf("healed with %v after %v, want it after 1s", err, time.Since(started))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		well = started.Add(time.Hour)
		if err := h.Heal(ctx); !errors.Is(err, errHeal) {
			t.Errorf("Heal returned %v, want why it is of no use", err)
		}
		stuck := holding(&calls, func() error { return nil }, errInject)
		if err := errors.Join(stuck.Inject(t.Context()), stuck.Heal(t.Context())); !errors.Is(err, errInject) {
			t.Errorf("Heal returned %v, want why it was not released", err)
		}
	})
}

func TestAvailable_givesReason(t *testing.T) {
	t.Parallel()
	for _, f := range []fault.Fault{&fault.HeldFault{Unavailable: "the moon is full"}, &fault.Repeated{Unavailable: "the moon is full"}} {
		if err := f.Available(); !errors.Is(err, fault.ErrUnavailable) || err.Error() != "not available here: the moon is full" {
			t.Errorf("Available returned %v", err)
		}
	}
}
