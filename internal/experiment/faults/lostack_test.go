package faults

import (
	"errors"
	"strings"
	"testing"

	"spillway/internal/fault"
	"spillway/internal/profile"
)

func TestLostAckNeedsTheProxy(t *testing.T) {
	t.Parallel()
	r := &Runner{Config: Config{Service: struct{ Service }{}}}
	err := r.lostAck(profile.Fault{Kind: profile.FaultServiceLostAck, Times: 1}).Available()
	if !errors.Is(err, fault.ErrUnavailable) || !strings.Contains(err.Error(), "service.observe") {
		t.Errorf("got %v, want unavailable with the key to set", err)
	}
}
