package topology

import (
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// standard returns the settings of a default profile.
func standard() Settings {
	return Settings{
		DeadLetterStrategy: AtLeastOnce,
		DeliveryLimit:      8,
		DeliveryLimitTo:    ToParking,
		ReturnVia:          ViaQueue,
		ParkVia:            ViaPublish,
		Tiers:              []time.Duration{5 * time.Second, 30 * time.Second, 5 * time.Minute},
		Jitter:             true,
		TimeScale:          1,
		Declare:            DeclarePolicy,
	}
}

// build returns the plan for the standard settings with changes applied.
func build(t *testing.T, change func(*Settings)) *Plan {
	t.Helper()
	s := standard()
	change(&s)
	return must.Get(Build(s))(t)
}

func TestBuild_matchesGolden(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Settings){
		"default": func(*Settings) {},
		"no-jitter-prefixed-scaled": func(s *Settings) {
			s.Jitter, s.Prefix, s.TimeScale = false, "run-7", 0.01
		},
		"arguments-exchange-bounded": func(s *Settings) {
			s.Declare, s.ReturnVia, s.MaxLength = DeclareArguments, ViaExchange, 1000
			s.ParkingRetention, s.DeadLetterStrategy = 24*time.Hour, AtMostOnce
		},
		"predeclared-old-broker": func(s *Settings) { s.Declare, s.BrokerMajor = DeclareNone, 3 },
		"shards":                 func(s *Settings) { s.Shards, s.Jitter, s.TimeScale = 2, false, 0.01 },
		"delayed-retry":          func(s *Settings) { s.Strategy, s.DelayedRetryType = DelayedRetry, DelayAll },
		"message-ttl":            func(s *Settings) { s.Strategy, s.TimeScale = MessageTTL, 0.01 },
		"sleep":                  func(s *Settings) { s.Strategy = Sleep },
		"requeue":                func(s *Settings) { s.Strategy = Requeue },
		"work-shards":            func(s *Settings) { s.Strategy, s.WorkShards = Sleep, 2 },
		"work-queues":            func(s *Settings) { s.WorkQueues, s.Jitter, s.Subscriber = []string{"a", "b.1", "b.2"}, false, true },
		"classic-subscriber": func(s *Settings) {
			s.QueueType, s.Subscriber, s.ReturnVia = Classic, true, ViaExchange
			s.DeadLetterStrategy, s.DeliveryLimit, s.Jitter = AtMostOnce, Unlimited, false
		},
		"events-prefixed": func(s *Settings) { s.Events, s.Jitter, s.Prefix = true, false, "run-7" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := must.Get(json.MarshalIndent(build(t, change), "", "  "))(t)
			golden.Equal(t, name+".json", string(got)+"\n")
		})
	}
}

func TestBuild_oneCompletePolicyPerQueue(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.Prefix, s.Events = "a.b", true })
	if len(plan.Policies) != len(plan.Queues) {
		t.Fatalf("%d policies for %d queues", len(plan.Policies), len(plan.Queues))
	}
	names := append(plan.QueueNames(), "aXb.inventory.orders", "a.b.inventory.orders.retry.5sX1", "xa.b.inventory.orders")
	for i, p := range plan.Policies {
		pattern := regexp.MustCompile(p.Pattern)
		matched := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !pattern.MatchString(n) })
		if !slices.Equal(matched, []string{plan.Queues[i].Name}) {
			t.Errorf("policy %q matches %v", p.Name, matched)
		}
		if !maps.Equal(p.Definition, plan.Queues[i].Intended) {
			t.Errorf("policy %q sets %v, intended is %v", p.Name, p.Definition, plan.Queues[i].Intended)
		}
	}
}

func TestBuild_jitterSplitsTiers(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.TimeScale = 0.01 })
	want := []TierQueue{
		{Queue: "inventory.orders.retry.5s.1", RoutingKey: "5s.1", Delay: 40 * time.Millisecond},
		{Queue: "inventory.orders.retry.5s.2", RoutingKey: "5s.2", Delay: 50 * time.Millisecond},
		{Queue: "inventory.orders.retry.5s.3", RoutingKey: "5s.3", Delay: 60 * time.Millisecond},
	}
	if !slices.Equal(plan.Tiers[0].Queues, want) {
		t.Errorf("tier 5s has %v, want %v", plan.Tiers[0].Queues, want)
	}
	if got := plan.ShortestTierDelay(); got != 40*time.Millisecond {
		t.Errorf("shortest tier %v, want 40ms", got)
	}
}

func TestBuild_returnViaExchange(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.ReturnVia = ViaExchange })
	got := plan.Queues[1].Intended
	if got["dead-letter-exchange"] != "orders" || got["dead-letter-routing-key"] != "order.retry" {
		t.Errorf("the tier returns by %v", got)
	}
	if targets := plan.Route("orders", "order.retry"); !slices.Equal(targets, []string{"inventory.orders"}) {
		t.Errorf("a returning retry reaches %v", targets)
	}
}

func TestTierNames(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		5 * time.Second:            "5s",
		5 * time.Minute:            "5m",
		90 * time.Second:           "1m30s",
		time.Hour:                  "1h",
		10 * time.Minute:           "10m",
		20 * time.Hour:             "20h",
		time.Hour + 30*time.Second: "1h0m30s",
		250 * time.Millisecond:     "250ms",
	} {
		if got := TierName(d); got != want {
			t.Errorf("TierName(%v) = %q, want %q", d, got, want)
		}
	}
}

func TestBuild_reportsAllErrors(t *testing.T) {
	t.Parallel()
	_, err := Build(Settings{Prefix: "a b", DeliveryLimit: -2, MaxLength: -1, ParkingRetention: time.Nanosecond, TimeScale: 1})
	if !errors.Is(err, ErrBadSettings) {
		t.Fatalf("got %v", err)
	}
	joined, ok := err.(interface{ Unwrap() []error })
	// prefix, five choices, delivery limit, length, retention, no tier
	if !ok || len(joined.Unwrap()) != 10 {
		t.Errorf("want 10 problems, got %v", err)
	}
}

func TestBuild_rejectsInvalidSettings(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Settings){
		"a delay below a millisecond after scaling": func(s *Settings) {
			s.Tiers, s.TimeScale = []time.Duration{time.Millisecond}, 0.5
		},
		"a delay below a millisecond in its shortest sub-tier": func(s *Settings) {
			s.Tiers = []time.Duration{time.Millisecond}
		},
		"a tier of no delay":              func(s *Settings) { s.Tiers = []time.Duration{0} },
		"no tier":                         func(s *Settings) { s.Tiers = nil },
		"falling tiers":                   func(s *Settings) { s.Tiers = []time.Duration{time.Minute, time.Second} },
		"the same tier twice":             func(s *Settings) { s.Tiers = []time.Duration{time.Minute, time.Minute} },
		"a delay beyond the broker's TTL": func(s *Settings) { s.Tiers = []time.Duration{1 << 62} },
		"a time scale of zero":            func(s *Settings) { s.TimeScale = 0 },
		"a time scale above one":          func(s *Settings) { s.TimeScale = 1.01 },
		"an unknown strategy":             func(s *Settings) { s.Strategy = "maybe" },
		"an unknown dead-lettering":       func(s *Settings) { s.DeadLetterStrategy = "maybe" },
		"an unknown delayed retry":        func(s *Settings) { s.Strategy, s.DelayedRetryType = DelayedRetry, "some" },
		"shards of no tier":               func(s *Settings) { s.Strategy, s.Shards = Requeue, 2 },
		"a limit to a tier that is none":  func(s *Settings) { s.Strategy, s.DeliveryLimitTo = Sleep, ToRetry },
		"an unknown type of queue":        func(s *Settings) { s.QueueType = "stream" },
		"a classic queue with a limit":    func(s *Settings) { s.QueueType, s.DeadLetterStrategy = Classic, AtMostOnce },
		"a classic queue that is careful": func(s *Settings) { s.QueueType, s.DeliveryLimit = Classic, Unlimited },
		"an unknown way to declare":       func(s *Settings) { s.Declare = "hope" },
		"a retention beyond the broker's": func(s *Settings) { s.ParkingRetention = 1 << 62 },
	} {
		s := standard()
		change(&s)
		if plan, err := Build(s); !errors.Is(err, ErrBadSettings) || plan != nil {
			t.Errorf("%s: got plan %v, error %v", name, plan, err)
		}
	}
}

func TestBuild_rejectsDeliveryLimitToRetry(t *testing.T) {
	t.Parallel()
	for _, declare := range []string{DeclarePolicy, DeclareArguments, DeclareNone} {
		for _, via := range []string{ViaQueue, ViaExchange} {
			s := standard()
			s.DeliveryLimitTo, s.Declare, s.ReturnVia = ToRetry, declare, via
			if _, err := Build(s); !errors.Is(err, ErrLosingCycle) {
				t.Errorf("declare %s, return via %s: got %v, want ErrLosingCycle", declare, via, err)
			}
		}
	}
}

func TestBuild_allowsLosingCycleOnRequest(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.DeliveryLimitTo, s.LosingCycle = ToRetry, true })
	if got := plan.Queues[0].Intended["dead-letter-exchange"]; got != plan.Retry {
		t.Errorf("the delivery limit leads to %v, want %s", got, plan.Retry)
	}
}

func TestQueueNames_excludesSubscriber(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.Subscriber = true })
	if names := plan.QueueNames(); len(names) != len(plan.Queues)-1 || slices.Contains(names, plan.Subscriber) {
		t.Errorf("accounted for are %v of %d queues, want all but %s", names, len(plan.Queues), plan.Subscriber)
	}
}

func TestBuild_allowsCycleWithRejection(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.DeliveryLimitTo, s.DeliveryLimit = ToRetry, Unlimited })
	if got := plan.Queues[0].Intended["dead-letter-routing-key"]; got != "5s.1" {
		t.Errorf("rejected messages go to %v, want the first tier", got)
	}
}

func TestBuild_omitsUnlimitedBeforeRabbitMQ4(t *testing.T) {
	t.Parallel()
	plan := build(t, func(s *Settings) { s.BrokerMajor = 3 })
	for _, q := range plan.Queues[1:] {
		if limit, ok := q.Intended["delivery-limit"]; ok {
			t.Errorf("queue %q has the limit %v", q.Name, limit)
		}
	}
	if got := plan.Queues[0].Intended["delivery-limit"]; got != int64(8) {
		t.Errorf("the work queue's limit is %v, want 8", got)
	}
}
