//go:build linux && servers

package stack

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// start starts a stack, and closes it when the test ends.
func start(t *testing.T, o Options) *Stack {
	t.Helper()
	picked := installed(t, o.services()...)
	o.Source, o.Root = picked.Source, os.Getenv("SPILLWAY_STACK_ROOT")
	o.ReadyTimeout = 10 * time.Minute // next to the other tests, on two CPUs, Kafka needs more than the default
	s := must.Get(Start(t.Context(), o))(t)
	t.Cleanup(func() {
		must.Do(t, s.Close(context.Background()))
		if _, err := os.Stat(s.data.path()); !os.IsNotExist(err) {
			t.Errorf("data folder after Close: %v, want it gone", err)
		}
	})
	return s
}

// installed returns the source that has the services. If they are missing it fails rather than
// skips, so that their absence cannot pass for success.
func installed(t *testing.T, services ...string) Candidate {
	t.Helper()
	picked, err := Pick(t.Context(), Options{Services: services, Root: os.Getenv("SPILLWAY_STACK_ROOT")})
	if err != nil || picked.NeedsInstall {
		t.Fatalf("%v are not installed (%v): run make test or make test-all", services, err)
	}
	return picked
}

func TestStart_readyTimeoutLeavesNothing(t *testing.T) {
	t.Parallel()
	_, err := Start(t.Context(), Options{Services: []string{Prometheus}, Source: installed(t, Prometheus).Source, ReadyTimeout: 1})
	if !errors.Is(err, ErrNotReady) {
		t.Fatalf("a server that had a nanosecond gives %v, want %v", err, ErrNotReady)
	}
	if !strings.Contains(err.Error(), "the end of its log") {
		t.Errorf("the error shows no log: %v", err)
	}
}
