package injector

import (
	"context"
	"errors"
	"strings"
	"testing"

	"spillway/internal/fault"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

type readyService struct{ Service }

func (readyService) Ready(context.Context) error { return nil }

func TestLostAck_needsProxy(t *testing.T) {
	t.Parallel()
	r := &Runner{service: readyService{}}
	err := r.lostAck(profile.Fault{Kind: profile.FaultServiceLostAck, Times: 1}).Available()
	if !errors.Is(err, fault.ErrUnavailable) || !strings.Contains(err.Error(), "service.observe") {
		t.Errorf("got %v, want unavailable with the key to set", err)
	}
}

func TestLostAck_explainsMissingAck(t *testing.T) {
	t.Parallel()
	tap := must.Get(wiretap.Listen(wiretap.Config{Upstream: "127.0.0.1:1"}))(t) // nothing connects
	defer tap.Close()
	r := &Runner{Config: Config{Tap: tap}, service: readyService{}}
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	for point, want := range map[string]string{profile.PointAfterCommit: "auto-ack", profile.PointAfterRetry: "after publishing a retry"} {
		f := r.lostAck(profile.Fault{Kind: profile.FaultServiceLostAck, Times: 1, Point: point})
		must.Do(t, f.Inject(t.Context()))
		if err := f.Heal(expired); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", point, err, want)
		}
	}
}
