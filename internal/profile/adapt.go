package profile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// ParseAdapted is like Parse, but for a built-in profile, which is written for RabbitMQ. On another
// broker it first changes the delays, windows and faults that the broker does not support, and
// lists each change in Profile.Adapted. With a circuit breaker, it expects no retry storm. It never changes a key that the user has overridden in
// sets, so validation may still reject that key.
func ParseAdapted(source Source, sets []Set, checks ...Check) (*Profile, error) {
	a := &adapter{source: source, userSets: sets}
	if a.decode() {
		for _, step := range adaptations[a.Broker] {
			step(a)
		}
		expectNoStormWithBreaker(a)
	}
	return Parse(source, slices.Concat(sets, a.addedSets), checks...)
}

// adaptations lists the steps for each broker. Each step sees the changes of the earlier ones.
var adaptations = map[string][]func(*adapter){
	BrokerJetStream: {replaceCloseWithKill, shortenLease},
	BrokerKafka:     {spreadKills, outlastAutoCommit, relaxKafkaThresholds},
	BrokerSQS:       {replaceCloseWithKill, shortenLease, fitHandlerTimeout, roundRetryDelays, spreadOutages, roundSweptTiers, fitSQSEvidence},
}

// adapter holds a profile while it is adapted. The profile is decoded, but not yet validated.
type adapter struct {
	*Profile

	source    Source
	userSets  []Set // overrides from the command line
	addedSets []Set // overrides added by the steps so far
}

// decode rebuilds the profile from the source and all overrides, and reports whether it succeeded.
func (a *adapter) decode() bool {
	root, problems := parseSource(a.source)
	if len(problems) > 0 {
		return false
	}
	d := newDecoder(root)
	for _, s := range slices.Concat(a.userSets, a.addedSets) {
		d.apply(root, s)
	}
	a.Profile = new(Profile)
	d.value(root, reflect.ValueOf(a.Profile).Elem(), "")
	d.adjustDefaults(a.Profile)
	d.expandThresholds(a.Thresholds, "thresholds", a.Profile)
	return len(d.problems) == 0
}

// setByUser reports whether the user has overridden path, one of its parents, or one of its
// children. An override of a section, such as workers={count: 4}, covers all of its keys.
func (a *adapter) setByUser(path string) bool {
	return slices.ContainsFunc(a.userSets, func(s Set) bool {
		set := a.IndexedPath(s.Path)
		overlaps := set == path || strings.HasPrefix(path, set+".") || strings.HasPrefix(set, path+".")
		return overlaps && !s.Append // an adapted list keeps the added item
	})
}

// change applies all of sets and records the reason. If the user has overridden one of their keys,
// it applies none and returns false.
func (a *adapter) change(reason string, sets ...Set) bool {
	if len(sets) == 0 || slices.ContainsFunc(sets, func(s Set) bool { return a.setByUser(s.Path) }) {
		return false
	}
	texts := make([]string, len(sets))
	for i, s := range sets {
		texts[i] = s.Path + "=" + s.Value
		s.Origin = a.AdaptedTo() + ": " + texts[i]
		a.addedSets = append(a.addedSets, s)
	}
	a.addedSets = append(a.addedSets, setTo(fmt.Sprintf("adapted.%d", len(a.Adapted)), strings.Join(texts, ", ")+": "+reason))
	a.decode() // Parse reports any problem
	return true
}

// setTo returns an override for path. The value is a duration, a list of durations, or anything
// that prints as YAML.
func setTo(path string, value any) Set {
	switch value := value.(type) {
	case time.Duration:
		return Set{Path: path, Value: durationText(value)}
	case []time.Duration:
		texts := make([]string, len(value))
		for i, d := range value {
			texts[i] = durationText(d)
		}
		return Set{Path: path, Value: "[" + strings.Join(texts, ", ") + "]"}
	default:
		return Set{Path: path, Value: fmt.Sprint(value)}
	}
}

// brokerTitle returns the broker's display name.
func (a *adapter) brokerTitle() string { return otherBrokers[a.Broker].title }

// hasFault reports whether the profile has a fault of one of the kinds.
func (a *adapter) hasFault(kinds ...string) bool {
	return slices.ContainsFunc(a.Faults, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// replaceCloseWithKill is for brokers that cannot close the workers' connections. It replaces such
// a fault with the same number of worker process kills. A network reset is no substitute: it also
// affects the publishers, whose republished messages would be out of order.
func replaceCloseWithKill(a *adapter) {
	for i, f := range a.Faults {
		if f.Kind != FaultCloseConnections || f.Side != SideWorkers {
			continue
		}
		sets := []Set{setTo(fmt.Sprintf("faults.%d", i), fmt.Sprintf("{kind: %s, point: %s, times: %d, from: %s, for: %s}",
			FaultWorkersKill, PointAfterCommit, f.Times, durationText(f.From), durationText(f.For)))}
		if a.Workers.Processes == 0 {
			sets = append(sets, setTo("workers.processes", 2))
		}
		a.change(a.brokerTitle()+" does not support "+FaultCloseConnections, sets...)
	}
}

// shortHeartbeat is the lowest value that workers.heartbeat allows.
const shortHeartbeat = 2 * time.Second

// shortenLease lowers the heartbeat, and with it the lease (see LeaseOf), so that a dead worker's
// messages are redelivered before the load ends.
func shortenLease(a *adapter) {
	lease := LeaseOf(shortHeartbeat)
	timeoutFits := a.Workers.HandlerTimeout <= lease || !a.setByUser("workers.handler_timeout")
	if a.hasFault(FaultWorkersKill) && a.Workers.Heartbeat > shortHeartbeat && timeoutFits {
		a.change(fmt.Sprintf("%s redelivers a dead worker's messages after three heartbeats", a.brokerTitle()), setTo("workers.heartbeat", shortHeartbeat))
	}
}

// expectNoStormWithBreaker removes the thresholds by which a profile proves that it causes a retry
// storm. Otherwise a breaker that the user enables would fail the run by doing its job.
func expectNoStormWithBreaker(a *adapter) {
	if !a.Workers.Breaker.Enabled || !a.setByUser("workers.breaker.enabled") {
		return
	}
	if kept := withoutStormThresholds(a.Thresholds); len(kept) < len(a.Thresholds) {
		a.change("a circuit breaker may prevent the retry storm that the profile expects", setTo("thresholds", "["+strings.Join(kept, ", ")+"]"))
	}
}

func withoutStormThresholds(thresholds []string) []string {
	return slices.DeleteFunc(slices.Clone(thresholds), func(threshold string) bool {
		return strings.HasPrefix(threshold, "retry_storm.amplification>") || threshold == "retry_storm.outcome==metastable"
	})
}

// AdaptedTo returns the words "adapted to BROKER", or "adapted" for the broker that built-in profiles are written for.
func (p *Profile) AdaptedTo() string {
	if p.Broker == BrokerRabbitMQ {
		return "adapted"
	}
	return "adapted to " + p.Broker
}
