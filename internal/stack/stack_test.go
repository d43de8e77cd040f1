//go:build linux

package stack

import (
	"errors"
	"testing"
	"time"
)

// eventually polls until the condition holds. Its timeout only guards against a hang, so it
// suffices on the busiest machine.
func eventually(t *testing.T, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for !holds() {
		if time.Now().After(deadline) {
			t.Fatal("waited two minutes in vain")
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestUnknownServicesAreRefused(t *testing.T) {
	t.Parallel()
	s := &Stack{} // has no services
	if err := s.Stop(t.Context(), PostgreSQL); !errors.Is(err, ErrUnknownService) {
		t.Errorf("stopping what the stack does not hold gives %v, want %v", err, ErrUnknownService)
	}
	if _, err := s.Hold(t.Context(), PostgreSQL, Frozen); !errors.Is(err, ErrUnknownService) {
		t.Errorf("freezing what the stack does not hold gives %v, want %v", err, ErrUnknownService)
	}
	if _, err := s.Hold(t.Context(), RabbitMQ, "ill"); !errors.Is(err, ErrUnknownDisruption) {
		t.Errorf("an unknown trouble gives %v, want %v", err, ErrUnknownDisruption)
	}
	_, err := Start(t.Context(), Options{Services: []string{"pulsar"}})
	if !errors.Is(err, ErrUnknownService) {
		t.Errorf("starting what nobody knows gives %v, want %v", err, ErrUnknownService)
	}
}
