package topology

import (
	"errors"
	"regexp"
	"slices"
	"testing"
)

func TestBuild_retryReturnsToItsOwnQueue(t *testing.T) {
	t.Parallel()
	names := []string{"a", "b.1", "b.2", "parking"}
	for _, strategy := range []string{TTLTiers, MessageTTL} {
		for _, via := range []string{ViaQueue, ViaExchange} {
			p := build(t, func(s *Settings) { s.WorkQueues, s.Strategy, s.ReturnVia = names, strategy, via })
			for i, work := range p.WorkQueues() {
				if got := p.Route(p.Orders, "order.created."+WorkSuffix(names[i])); !slices.Equal(got, []string{work}) {
					t.Errorf("a message for %s reaches %v", work, got)
				}
				for _, tier := range p.TierQueues() {
					exchange, key, _ := p.Queues[slices.Index(p.QueueNames(), tier.Queue)].DeadLetterTo()
					if got := p.Route(exchange, p.ReturnKeys[i]); key != "" || tier.Queue != p.Retry+"."+tier.RoutingKey || !slices.Equal(got, []string{work}) {
						t.Errorf("%s via %s: %s has the key %q, and returns a copy of %s to %v", strategy, via, tier.Queue, key, work, got)
					}
				}
			}
			checkOnePolicyEach(t, p)
		}
	}
}

func checkOnePolicyEach(t *testing.T, p *Plan) {
	t.Helper()
	for _, q := range p.Queues {
		matching := slices.DeleteFunc(slices.Clone(p.Policies), func(policy Policy) bool { return !regexp.MustCompile(policy.Pattern).MatchString(q.Name) })
		if len(matching) != 1 {
			t.Errorf("%s has the policies %v", q.Name, matching)
		}
	}
}

func TestBuild_refusesNamedQueuesBesideShards(t *testing.T) {
	t.Parallel()
	s := standard()
	s.Strategy, s.WorkShards, s.WorkQueues = Sleep, 2, []string{"a"}
	if _, err := Build(s); !errors.Is(err, ErrBadSettings) {
		t.Errorf("got %v", err)
	}
}
