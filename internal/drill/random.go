package drill

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/upgrade"
)

// Random returns the YAML profile of a random drill, drawn from nearly all profile settings, with
// one or two faults. The same seed gives the same profile; on a broker other than RabbitMQ, it
// gives the closest one that the broker supports. If the settings inevitably lose messages or
// repeat effects, the profile's expect section allows that. Any other loss or duplicate is a defect
// in spillway or the servers.
func Random(seed uint64, broker string) profile.Source {
	d := &draws{rand.New(rand.NewPCG(seed, 0x7370696c6c776179))} // "spillway" in ASCII
	s := d.drawSetting()
	command := fmt.Sprintf("spillway drill --random 1 --seed %d", seed)
	if broker != profile.BrokerRabbitMQ {
		s.withoutExchanges()
		command += " --broker " + broker
	}
	if broker == profile.BrokerKafka && s.retryStrategy == profile.StrategyDelayedRetry { // Kafka cannot delay a redelivery
		s.retryStrategy = profile.StrategyTTLTiers
	}
	if broker == profile.BrokerSQS {
		s.adaptToSQS()
	}
	variants := variantDraws(seed)
	variants.drawQueues(&s, broker)
	faults := d.drawFaults(s, broker)
	variants.drawCalls(&s, faults)
	variants.drawRounds(&s, broker)
	profileSeed := seed | 1 // never 0, with which the run would take a seed from the clock
	text := &strings.Builder{}
	fmt.Fprintf(text, `name: random
description: Drawn by %s.
seed: %d
broker: %s
load: {rate: %d, duration: %ds, warmup: 1s, arrivals: %s, shed_after: 120s, skus: 200, sku_draw: {hot_share: 0.02}, aggregates: {versions: %d}, bad: [%s], classes: [%s]}
publish: {mode: %s, kill_share: %v, replay: {share: %v, after: %s}}
inbox: {strategy: %s, events: {kill_share: %v}}
effect: {%s}
workers:
  count: %d
  processes: %d
  ack: %s
  prefetch: %d
  concurrency: %d
  ack_batch: %d
  heartbeat: %s
  poll: {%s}
  batch: {%s}
  service: {%s}
  fail: {transient: %v, permanent: %v, refused: %v, dies: %v}
  breaker: {enabled: %v}
order: {policy: %s, shards: %d}
retry: {attempts: %d, unknown_attempts: %d, tokens: {ratio: %v, over: %s}}
topology: {strategy: %s, shards: %d, return_by: %s, tiers: %s, time_scale: %v, jitter: %v, delivery_limit: %d, delivery_limit_to: %s, dead_letter_strategy: %s, queues: [%s]}
drain: {timeout: %s}
redrive: {rate: %d, stop_share: 0}
faults:
`, command, profileSeed, broker,
		s.rate, randomLoadSeconds, s.arrivals, s.versions, s.bad, s.classes,
		s.publishMode, s.killShare, s.replay, s.replayAfter,
		s.inboxStrategy, s.eventsKillShare,
		s.effect,
		s.workers, s.processes, s.ack, s.prefetch, s.concurrency, s.ackBatch, s.heartbeat, s.poll, s.batch, s.service, s.transient, s.permanent, s.refused, s.dies, s.breaker,
		s.order, s.workShards,
		s.attempts, s.attempts, s.budgetRatio, s.overBudget,
		s.retryStrategy, s.tierShards, s.returnBy, s.tiers, s.timeScale, s.jitter, s.deliveryLimit, s.deliveryLimitTo, s.deadLetters, s.queues,
		s.drain,
		s.redrive)
	for _, f := range faults {
		fmt.Fprintf(text, "  - {%s}\n", f)
	}
	fmt.Fprintf(text, "expect: {%s}\n", s.expectSection())
	if s.callsWithoutKey() { // expect.duplicate_effects alone would also allow duplicates in the database
		text.WriteString("thresholds: [messages.duplicate_effects==0]\n")
	}
	// A Kafka share group can neither let a retry wait in a topic nor keep the order of a shard.
	allowsShareGroup := !s.retriesByCopy() && s.order != profile.OrderSharded
	group := profile.GroupConsumer
	if broker == profile.BrokerKafka && allowsShareGroup {
		group = pickOne(d, profile.GroupConsumer, profile.GroupShare)
	}
	text.WriteString(variants.drawBrokerSection(&s, broker, group))
	return profile.Source{Name: fmt.Sprintf("random drill, seed %d", seed), Data: []byte(text.String())}
}

// A drain is either long enough for all retries, or deliberately too short.
const (
	fullDrain  = "60s"
	shortDrain = 2 * time.Second
)

// randomLoadSeconds is the duration of a random drill's load, after one second of warm-up.
const randomLoadSeconds = 7

// randomSettings holds everything about a random drill except its faults. The template in Random shows the
// profile key of each field.
type randomSettings struct {
	rate                                                   int
	arrivals, bad, publishMode, inboxStrategy, effect, ack string
	killShare, replay, eventsKillShare                     float64
	replayAfter, drain                                     string
	workers, processes, prefetch, concurrency, ackBatch    int
	transient, permanent, refused, dies                    float64
	breaker, jitter                                        bool
	retryStrategy, returnBy, overBudget                    string // topology.strategy, topology.return_by, retry.tokens.over
	tiers, heartbeat                                       string
	tierShards, attempts, deliveryLimit, redrive           int
	deliveryLimitTo, deadLetters                           string // delivery_limit_to, dead_letter_strategy
	versions, workShards                                   int
	order                                                  string // order.policy
	classes, queues, poll, batch, service                  string
	budgetRatio, timeScale                                 float64
}

// draws is the random source of one seed. Changing the order of draws changes the drill of every
// seed.
type draws struct{ *rand.Rand }

// pickOne draws one of the choices. A choice that is listed twice is twice as likely.
func pickOne[T any](d *draws, choices ...T) T { return choices[d.IntN(len(choices))] }

// drawSetting draws the independent settings first. Each later step overrides those that conflict with its own.
func (d *draws) drawSetting() randomSettings {
	s := randomSettings{
		rate: 200 + d.IntN(200), arrivals: pickOne(d, "constant", "poisson"),
		publishMode:   pickOne(d, "direct", "direct", "direct", "outbox", "outbox", "db-first", "publish-first"),
		inboxStrategy: pickOne(d, "transaction", "statement", "batch"), workers: 2 + d.IntN(3), processes: pickOne(d, 0, 2),
		prefetch: 50 + d.IntN(150), concurrency: 8 + d.IntN(8), ackBatch: 2 + d.IntN(30), ack: profile.AckAfterCommit,
		transient: pickOne(d, 0, 0.05, 0.1), permanent: pickOne(d, 0, 0.02), refused: pickOne(d, 0, 0.03),
		breaker: pickOne(d, true, false), jitter: pickOne(d, true, false), replayAfter: pickOne(d, "500ms", "2s"), effect: "kind: none",
		deliveryLimit: -1, deliveryLimitTo: "parking", deadLetters: "at-least-once", drain: fullDrain, tiers: "[5s, 30s, 5m]", timeScale: 0.01, heartbeat: "2s",
	}
	// Only direct mode supports replays, and only the others have two steps between which the producer can crash.
	if s.publishMode == "direct" {
		s.replay = pickOne(d, 0, 0.3)
	} else {
		s.killShare = pickOne(d, 0, 0.02)
	}
	d.drawRetries(&s)
	d.drawOrdering(&s)
	needsEveryEventInOrder := s.order == profile.OrderWaitForGap || s.order == profile.OrderSharded
	if !needsEveryEventInOrder {
		d.drawLossySettings(&s)
		d.drawParking(&s)
		s.effect = d.drawEffect()
	}
	if d.IntN(4) == 0 { // the run ends with a backlog
		s.drain = shortDrain.String()
		s.timeScale = 0.1
	}
	if s.refused > 0 { // only refusals give the workers events to relay, and so a relay that can crash
		s.eventsKillShare = pickOne(d, 0, 0.02)
	}
	if s.inboxStrategy == "batch" { // each handler waits for its batch, so few handlers would keep the batches small
		s.concurrency = s.prefetch
	}
	return s
}

// withoutExchanges replaces RabbitMQ-only settings with the closest equivalents.
func (s *randomSettings) withoutExchanges() {
	if s.retryStrategy == profile.StrategyMessageTTL {
		s.retryStrategy = profile.StrategyTTLTiers
	}
	s.returnBy = profile.ReturnByReject
	s.deliveryLimitTo = "parking"
	s.deadLetters = "at-least-once"
}

// adaptToSQS uses delays that Amazon SQS supports, and a visibility timeout that outlasts the
// handler.
func (s *randomSettings) adaptToSQS() {
	s.tiers = "[1s, 2s, 3s]"
	s.timeScale = 1
	s.jitter = false
	s.heartbeat = "4s"
	if s.order == profile.OrderSharded { // a FIFO queue shows only its first messages, so leftovers could not be audited
		s.drain = fullDrain
	}
}

// drawRetries draws the retry strategy and its budget.
func (d *draws) drawRetries(s *randomSettings) {
	s.returnBy = profile.ReturnByReject
	s.overBudget = profile.OverPark
	s.tierShards = 1
	s.attempts = pickOne(d, manyAttempts, 20, 3) // few attempts are safe: a message that runs out of them is parked, not lost
	s.retryStrategy = pickOne(d, profile.StrategyTTLTiers, profile.StrategyTTLTiers, profile.StrategyMessageTTL, profile.StrategyDelayedRetry, profile.StrategySleep,
		profile.StrategyRequeue)
	switch s.retryStrategy {
	case profile.StrategyTTLTiers:
		s.tierShards = pickOne(d, 1, 3)
		s.budgetRatio = pickOne(d, 0, 0.2)
		if s.budgetRatio > 0 {
			s.overBudget = pickOne(d, profile.OverPark, profile.OverDefer)
		}
	case profile.StrategyDelayedRetry:
		s.returnBy = pickOne(d, profile.ReturnByReject, profile.ReturnByNack)
	case profile.StrategyRequeue: // a requeued message returns immediately, and would loop for as long as a fault lasts
		s.attempts = min(s.attempts, 20)
	}
}

// drawOrdering draws whether events can overtake each other, and the order policy. The policy
// overrides settings that conflict with it.
func (d *draws) drawOrdering(s *randomSettings) {
	s.versions = 1
	s.order = profile.OrderNone
	s.workShards = defaultWorkShards
	inboxTracksVersions := s.inboxStrategy != "statement"
	if !inboxTracksVersions || d.IntN(3) == 0 {
		return
	}
	s.versions = 5
	s.order = pickOne(d, profile.OrderNone, profile.OrderIgnoreStale, profile.OrderWaitForGap, profile.OrderSharded)
	canWaitForGap := s.retriesByCopy() && s.publishMode == "direct" // an early event waits in the retry tiers
	switch {
	case s.order == profile.OrderWaitForGap && !canWaitForGap:
		s.order = profile.OrderIgnoreStale
	case s.order == profile.OrderWaitForGap:
		// Avoid parking: a parked event blocks its successors for a minute.
		s.permanent = 0
		s.attempts = manyAttempts
		s.overBudget = profile.OverDefer
	case s.order == profile.OrderSharded:
		// Nothing may reorder a shard: it needs a worker with one handler, direct publishes, and retries in place.
		s.workShards = 4
		s.workers = 5
		s.concurrency = 1
		s.rate = 200
		s.inboxStrategy = "transaction"
		s.publishMode = "direct"
		s.retryStrategy = profile.StrategySleep
		s.returnBy = profile.ReturnByReject
		s.attempts = manyAttempts
		s.killShare = 0
		s.tierShards = 1
		s.budgetRatio = 0
		s.overBudget = profile.OverPark
		s.transient = min(s.transient, 0.05)
	}
}

// drawLossySettings draws settings that inevitably lose messages when a worker dies: an early ack,
// or a dead-letter cycle (see hasDeadLetterCycle).
func (d *draws) drawLossySettings(s *randomSettings) {
	if !s.retriesByCopy() {
		return
	}
	s.ack = pickOne(d, profile.AckAfterCommit, profile.AckBeforeCommit, profile.AckOnDelivery, profile.AckAuto)
	if s.ack == profile.AckBeforeCommit { // the other inbox strategies send the effect and COMMIT together
		s.inboxStrategy = "transaction"
	}
	if s.ack == profile.AckAfterCommit && s.retryStrategy == profile.StrategyTTLTiers && d.IntN(2) == 0 {
		s.dies = 0.02
		s.deliveryLimit = 3
		s.deliveryLimitTo = "retry"
		s.deadLetters = "at-most-once" // otherwise the broker holds cycling messages forever, where they cannot be read
	}
}

// hasDeadLetterCycle reports whether a message that exceeds the delivery limit is dead-lettered to a retry tier, and
// from there back to the work queue. RabbitMQ loses messages in such a cycle.
func (s *randomSettings) hasDeadLetterCycle() bool { return s.deliveryLimitTo == "retry" }

// drawParking draws further causes of parking, and whether to redrive.
func (d *draws) drawParking(s *randomSettings) {
	if s.deliveryLimitTo == "parking" && s.ack == profile.AckAfterCommit && d.IntN(4) == 0 {
		s.dies = 0.02
		s.deliveryLimit = 5
	}
	if d.IntN(3) == 0 {
		s.bad = fmt.Sprintf("{kind: %s, share: 0.02}", pickOne(d, "bad-json", "missing-field", "unknown-schema", "empty-id", "out-of-range"))
	}
	s.redrive = pickOne(d, 0, 500)
}

// drawEffect draws the external effect of the handlers.
func (d *draws) drawEffect() string {
	service := "service: {busy: 0.02, down: 0.02, unclear: 0.05}"
	return pickOne(d, "kind: none", "kind: none", "kind: http, "+service, "kind: http, key: false, "+service, "kind: http, via: intent, "+service)
}

// expectSection returns the profile's expect section, which allows the losses and duplicates that the
// settings cause. The run and the independent auditor must still agree on their number.
func (s *randomSettings) expectSection() string {
	offered := s.rate * (randomLoadSeconds + 1) // including the warm-up
	// Not all messages are confirmed: a fault can make some unroutable, and the broker returns those.
	declared := []string{"busy_machine: true", "confirmed_shortage: any", "shed: any"}
	if s.ack != profile.AckAfterCommit || s.hasDeadLetterCycle() {
		declared = append(declared, fmt.Sprintf("lost: %d", offered))
	}
	if s.drain != fullDrain || s.hasDeadLetterCycle() {
		declared = append(declared, "queued: any")
	}
	if s.callsWithoutKey() { // each delivery may repeat the effect
		declared = append(declared, fmt.Sprintf("duplicate_effects: %d", offered*manyAttempts))
	}
	return strings.Join(declared, ", ")
}

// callsWithoutKey reports whether handlers call a service without an idempotency key.
func (s *randomSettings) callsWithoutKey() bool { return strings.Contains(s.effect, "key: false") }

// manyAttempts is more retry attempts than any drill has time for.
const manyAttempts = 1000

// defaultWorkShards is the default of order.shards.
const defaultWorkShards = 2

// retriesByCopy reports whether a retry is a republished copy, which can be lost on its way to a queue.
func (s *randomSettings) retriesByCopy() bool {
	return s.retryStrategy == profile.StrategyTTLTiers || s.retryStrategy == profile.StrategyMessageTTL
}

const randomPrefix = "random-"

// RandomName returns the name of the random drill with a seed.
func RandomName(seed uint64) string { return randomPrefix + strconv.FormatUint(seed, 10) }

// IsRandom reports whether a name is that of a random drill.
func IsRandom(name string) bool { return strings.HasPrefix(name, randomPrefix) }

func replayCommand(name string) string {
	return "spillway drill --random 1 --seed " + strings.TrimPrefix(name, randomPrefix)
}

// PassedBefore returns the result of a drill if dir holds its pass, with the same profile.
func PassedBefore(job Job, dir string) (Result, bool) {
	res, err := upgrade.ReadResult(dir)
	if err != nil || res.Verdict != result.Pass || res.Run.ExitCode != result.ExitPass || !ranWithProfile(res, job.Profile) {
		return Result{}, false
	}
	o := resultOfRun(job.Name, res)
	o.Reused = true
	o.Notes = append(o.Notes, "not repeated: it already passed with the same build, servers and settings")
	return o, true
}

// ranWithProfile reports whether p is the profile that a result has recorded.
func ranWithProfile(res *result.Result, p *profile.Profile) bool {
	current, err := json.Marshal(p)
	if err != nil {
		return false
	}
	var recorded bytes.Buffer
	err = json.Compact(&recorded, res.Profile)
	return err == nil && bytes.Equal(recorded.Bytes(), current)
}
