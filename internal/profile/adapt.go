package profile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// ParseAdapted is Parse for a built-in profile, which is written for RabbitMQ. On another broker it first changes the delays, windows and faults that
// the broker cannot have, and lists each change in Profile.Adapted. It never changes a key that one of sets names, so Parse may still refuse that.
func ParseAdapted(source Source, sets []Set, checks ...Check) (*Profile, error) {
	a := &adapter{source: source, user: sets}
	if a.decode() {
		for _, step := range adaptations[a.Broker] {
			step(a)
		}
	}
	return Parse(source, slices.Concat(sets, a.sets), checks...)
}

// adaptations lists the steps for each broker. A step sees the changes of the steps before it.
var adaptations = map[string][]func(*adapter){
	BrokerJetStream: {killForClose, shortenLease},
	BrokerKafka:     {spaceKills, fitKafkaEvidence},
	BrokerSQS:       {killForClose, shortenLease, fitHandlerTimeout, wholeSecondDelays, wholeSecondSweeps},
}

// adapter holds a profile while it is adapted. The profile is decoded, but not yet validated.
type adapter struct {
	*Profile

	source Source
	user   []Set // from the command line
	sets   []Set // of the steps so far
}

// decode refreshes the profile, and reports whether it decodes without problems.
func (a *adapter) decode() bool {
	root, problems := read(a.source)
	if len(problems) > 0 {
		return false
	}
	d := newDecoder(root)
	for _, s := range slices.Concat(a.user, a.sets) {
		d.apply(root, s)
	}
	a.Profile = new(Profile)
	d.value(root, reflect.ValueOf(a.Profile).Elem(), "")
	d.clampDefaults(a.Profile)
	return len(d.problems) == 0
}

// given reports whether the user has set a key, one above it, or one below it. A section such as workers={count: 4} counts as a whole.
func (a *adapter) given(path string) bool {
	return slices.ContainsFunc(a.user, func(s Set) bool {
		return s.Path == path || strings.HasPrefix(path, s.Path+".") || strings.HasPrefix(s.Path, path+".")
	})
}

// change applies all of sets and records why. If the user has given one of their keys, it applies none and returns false.
func (a *adapter) change(why string, sets ...Set) bool {
	if len(sets) == 0 || slices.ContainsFunc(sets, func(s Set) bool { return a.given(s.Path) }) {
		return false
	}
	texts := make([]string, len(sets))
	for i, s := range sets {
		texts[i] = s.Path + "=" + s.Value
		s.Words = "adapted to " + a.Broker + ": " + texts[i]
		a.sets = append(a.sets, s)
	}
	a.sets = append(a.sets, setTo(fmt.Sprintf("adapted.%d", len(a.Adapted)), strings.Join(texts, ", ")+": "+why))
	a.decode() // Parse reports any problem
	return true
}

// setTo returns the setting of a key. The value is a duration, a list of durations, or anything that prints as YAML.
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

// title returns the name of the broker for people.
func (a *adapter) title() string { return otherBrokers[a.Broker].title }

// hasFault reports whether the profile has a fault of one of the kinds.
func (a *adapter) hasFault(kinds ...string) bool {
	return slices.ContainsFunc(a.Faults, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// killForClose replaces the closing of the workers' connections, which the broker cannot do, by as many kills of a worker process. A network reset
// would not do: it also hits the publishers, whose repeated publishes change the order of messages.
func killForClose(a *adapter) {
	for i, f := range a.Faults {
		if f.Kind != FaultCloseConnections || f.Side != SideWorkers {
			continue
		}
		sets := []Set{setTo(fmt.Sprintf("faults.%d", i), fmt.Sprintf("{kind: %s, point: %s, times: %d, from: %s, for: %s}",
			FaultWorkersKill, PointAfterCommit, f.Times, durationText(f.From), durationText(f.For)))}
		if a.Workers.Processes == 0 {
			sets = append(sets, setTo("workers.processes", 2))
		}
		a.change(a.title()+" has no "+FaultCloseConnections, sets...)
	}
}

// shortHeartbeat is the minimum of workers.heartbeat.
const shortHeartbeat = 2 * time.Second

// shortenLease makes the deliveries of a lost worker come back while the load lasts.
func shortenLease(a *adapter) {
	lease := LeaseOf(shortHeartbeat)
	timeoutFits := a.Workers.HandlerTimeout <= lease || !a.given("workers.handler_timeout")
	if a.hasFault(FaultWorkersKill) && a.Workers.Heartbeat > shortHeartbeat && timeoutFits {
		a.change(fmt.Sprintf("%s redelivers a lost worker's messages after three heartbeats", a.title()), setTo("workers.heartbeat", shortHeartbeat))
	}
}
