//go:build servers

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestSubscribers_eachGetsEveryMessage(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, s.call(short(set("topology.subscribers=3")...)...), 0)
	got := r.Subscribers
	if got.Count != 3 || got.Deliveries != 3*shortOffers || got.Missed+got.Unknown != 0 || got.Latency.Count != 3*shortMeasures {
		t.Errorf("%+v with %+v", got, got.Latency)
	}
	if r.Checks.Named(result.CheckSubscribers).Status != result.CheckPass || r.Messages.Applied != shortOffers || r.Subscriber != nil {
		t.Errorf("%s", r.stdout)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

func TestSubscribers_aMissedMessageBreaksTheGuarantee(t *testing.T) {
	t.Parallel()
	r := runBesideAThief(t, thief{queue: "subscriber.orders.2", acks: true}, result.ExitBroken, "topology.subscribers=3")
	if got := r.Subscribers; got.Missed != 1 || got.Unknown != 0 || r.Messages.Lost != 0 {
		t.Errorf("%+v", got)
	}
	if text := r.finding(t, result.CodeSubscriberMissed); !strings.Contains(text, "1 of 3 subscribers") || !strings.Contains(text, "subscriber.orders.2") {
		t.Error(text)
	}
}

func TestSubscribers_areRefusedWithoutFileDescriptors(t *testing.T) {
	t.Parallel()
	c := sharedServers(t).call(append([]string{"-c", `ulimit -n 512; exec "$0" "$@"`, suite.binary}, short(set("topology.subscribers=1000")...)...)...)
	c.binary = "sh"
	if end := spillway(t, c); end.code != result.ExitEnvironment || !strings.Contains(end.stderr, "may open 512; raise the limit with ulimit -n, or use fewer subscribers") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}
