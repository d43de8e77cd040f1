package acted

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
)

// feature is a group of keys that have an effect only with another setting.
type feature struct {
	keys   string   // keys or whole sections, separated by spaces
	on     bool     // in the profile for which the table was made
	enable []string // --set arguments that turn it on
}

// featuresOf returns the features that a profile can have. A key that is in several needs them all.
func featuresOf(p *profile.Profile) []feature {
	if p.Service.Configured() { // validation explains the keys that do not apply to a service
		return loadFeatures(p)
	}
	return slices.Concat(loadFeatures(p), producerFeatures(p), workerFeatures(p), retryFeatures(p), inboxFeatures(p), brokerFeatures(p))
}

func loadFeatures(p *profile.Profile) []feature {
	load := &p.Load
	return []feature{
		{"load.rate load.arrivals load.shape load.catch_up", !load.Closed(), []string{"load.mode=open"}},
		{"load.sku_draw.exponent", load.SKUDraw.Distribution == "zipf", []string{"load.sku_draw.distribution=zipf"}},
		{"load.aggregates.open", p.ChecksOrder(), []string{"load.aggregates.versions=3"}},
		{"publish.replay", p.Publish.Mode == "direct", []string{"publish.mode=direct"}},
		{"publish.replay.after publish.replay.immediate", p.Publish.Replay.Share > 0, []string{"publish.replay.share=0.1"}},
	}
}

func producerFeatures(p *profile.Profile) []feature {
	mode := p.Publish.Mode
	sizes := p.Load.Sizes.Distribution
	return []feature{
		{"load.size", sizes == "fixed", []string{"load.sizes.distribution=fixed"}},
		{"load.sizes.min load.sizes.max", sizes == "uniform" || sizes == "lognormal", []string{"load.sizes.distribution=uniform"}},
		{"load.sizes.median load.sizes.sigma", sizes == "lognormal", []string{"load.sizes.distribution=lognormal"}},
		{"load.schemas.v3_type", p.Load.Schemas.V3 > 0, []string{"load.schemas.v2=0.1", "load.schemas.v3=0.1"}},
		{"load.publishers", mode == "direct", []string{"publish.mode=direct"}},
		{"publish.outbox publish.kill_share", mode != "direct", []string{"publish.mode=outbox"}},
		{"publish.outbox.relays publish.outbox.lanes publish.outbox.batch publish.outbox.poll", mode == "outbox", []string{"publish.mode=outbox"}},
	}
}

func workerFeatures(p *profile.Profile) []feature {
	const breakerKeys = "workers.breaker.failure_ratio workers.breaker.window workers.breaker.min_samples " +
		"workers.breaker.open_for workers.breaker.half_open_probes"
	w := &p.Workers
	effect := &p.Effect
	isHTTP := effect.Kind == profile.EffectHTTP
	return []feature{
		{breakerKeys, w.Breaker.Enabled, []string{"workers.breaker.enabled=true"}},
		{"workers.adaptive.target workers.adaptive.least", w.Adaptive.Enabled, []string{"workers.adaptive.enabled=true"}},
		{"workers.scale.depth workers.scale.hold", w.Scale.Max > 0, []string{fmt.Sprint("workers.scale.most=", 2*w.Count)}},
		{"workers.ack_batch workers.ack_interval", w.Ack != profile.AckAuto, []string{"workers.ack=" + profile.AckAfterCommit}},
		{"workers.service.sigma", w.Service.Distribution == "lognormal", []string{"workers.service.distribution=lognormal"}},
		{"effect.url effect.key effect.key_format effect.conflict effect.via effect.service", isHTTP, []string{"effect.kind=http"}},
		{"effect.key_format effect.conflict", effect.Key, []string{"effect.key=true"}},
		{"effect.conflict", effect.Via == profile.ViaHandler, []string{"effect.via=" + profile.ViaHandler}},
		{"effect.command", effect.Kind == profile.EffectCommand, []string{"effect.kind=command"}},
		{"order.policy order.wait order.waiters order.shards", p.ChecksOrder(), []string{"load.aggregates.versions=3"}},
		{"order.wait order.waiters", p.Order.Policy == profile.OrderWaitForGap, []string{"order.policy=" + profile.OrderWaitForGap}},
		{"order.shards", p.Sharded(), []string{"order.policy=" + profile.OrderSharded, "topology.strategy=" + profile.StrategySleep, "workers.concurrency=1"}},
	}
}

func retryFeatures(p *profile.Profile) []feature {
	t := &p.Topology
	useStrategy := func(name string) []string { return []string{"topology.strategy=" + name} }
	return []feature{
		{"retry.tokens.floor retry.tokens.over", p.Retry.Tokens.Ratio > 0, []string{"retry.tokens.ratio=0.1"}},
		{"topology.tiers topology.jitter topology.time_scale", t.Strategy != profile.StrategyRequeue, useStrategy(profile.StrategyTTLTiers)},
		{"topology.jitter", t.Strategy != profile.StrategyDelayedRetry, useStrategy(profile.StrategyTTLTiers)},
		{"topology.shards", t.Strategy == profile.StrategyTTLTiers, useStrategy(profile.StrategyTTLTiers)},
		{"topology.return_via", t.RetriesByCopy(), useStrategy(profile.StrategyTTLTiers)},
		{"topology.return_by", !t.RetriesByCopy(), useStrategy(profile.StrategyDelayedRetry)},
		{"topology.delayed_retry_type", t.Strategy == profile.StrategyDelayedRetry, useStrategy(profile.StrategyDelayedRetry)},
		{"topology.delivery_limit_to", t.DeliveryLimit >= 0, []string{"topology.delivery_limit=8"}},
		{"redrive.stop_share", p.Redrive.Rate > 0, []string{"redrive.rate=100"}},
	}
}

func inboxFeatures(p *profile.Profile) []feature {
	inbox := &p.Inbox
	parkingRetention := cmp.Or(p.Topology.ParkingRetention, 24*time.Hour) // a purge needs a limit
	return []feature{
		{"inbox.batch", inbox.Strategy == "batch", []string{"inbox.strategy=batch"}},
		{"inbox.initial_stock inbox.events inbox.retention workers.connections workers.pool_size workers.service.database network.database_delay", p.NeedsDatabase(), []string{"inbox.strategy=transaction"}},
		{"inbox.events.relays inbox.events.batch inbox.events.kill_share", p.RelaysEvents(), []string{"inbox.events.relay=on"}},
		{
			"inbox.retention.keep inbox.retention.every inbox.retention.replay_horizon", inbox.Retention.Policy != profile.RetainAll,
			[]string{"inbox.retention.policy=delete", "topology.parking_retention=" + parkingRetention.String()},
		},
	}
}

func brokerFeatures(p *profile.Profile) []feature {
	const rabbitMQKeys = "topology.queue_type topology.return_by topology.delayed_retry_type topology.dead_letter_strategy topology.consumer_timeout"
	onBroker := func(keys, name string) feature { return feature{keys, p.Broker == name, []string{"broker=" + name}} }
	return []feature{
		onBroker(rabbitMQKeys, profile.BrokerRabbitMQ),
		onBroker("jetstream", profile.BrokerJetStream),
		onBroker("sqs", profile.BrokerSQS),
		onBroker("kafka", profile.BrokerKafka),
		{"kafka.commit kafka.membership", p.Kafka.Group == profile.GroupConsumer, []string{"kafka.group=" + profile.GroupConsumer}},
	}
}

// coversKey reports whether key is among keys, which spaces separate, or lies below one of them.
func coversKey(keys, key string) bool {
	return slices.ContainsFunc(strings.Fields(keys), func(section string) bool { return strings.HasPrefix(key+".", section+".") })
}

// SetsToEnable returns the --set arguments that a profile needs for a key to have an effect, or nil
// if it needs none.
func SetsToEnable(p *profile.Profile, key string) (sets []string) {
	for _, f := range featuresOf(p) {
		if !f.on && coversKey(f.keys, key) && !slices.Contains(sets, f.enable[0]) {
			sets = append(sets, f.enable...)
		}
	}
	return sets
}
