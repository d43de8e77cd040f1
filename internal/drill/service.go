package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file lists the drills of a consumer, each with a method that plans its load and faults. The methods named
// needs... return the reason to skip a drill, or "" if the service has what it needs, so cmp.Or picks the first reason.
// For example, needsStarted requires that spillway starts the service, and needsWire that the wire observer sees it.

// ServiceDrill is one drill of the suite for a user's service. Package trial has its rules, under its name.
type ServiceDrill struct {
	Name string // directory name, and the name for --only
	Doc  string
	// UntilHealed means that the load ends as soon as the faults are over. Its planned duration is an upper limit.
	UntilHealed bool

	plan func(*Suite) plan
	// needs returns the drills that Select must add, because plan learns from them what the profile does not say, such
	// as the name of the parking queue. It may be nil. steady-load is always added.
	needs   func(*profile.UserService) []string
	reads   []string // drills that must finish first if they are selected, since plan reads their results
	unnamed bool     // the user has not named it; it runs only because another drill needs it
}

// Select returns the named drills in the order of the suite, or all drills if names is empty. It
// adds the drills that the named ones learn from, so that no verdict depends on which other drills
// are named. The added drills are marked as unnamed.
func Select(p *profile.Profile, drills []ServiceDrill, names []string) (selected []ServiceDrill) {
	needed := []string{trial.SteadyLoad}
	for _, d := range drills {
		if slices.Contains(names, d.Name) && d.needs != nil {
			needed = append(needed, d.needs(&p.Service)...)
		}
	}
	for _, d := range drills {
		d.unnamed = len(names) > 0 && !slices.Contains(names, d.Name)
		if d.IsNamed() || slices.Contains(needed, d.Name) {
			selected = append(selected, d)
		}
	}
	return selected
}

// Select calls the function Select with the drills of the suite's profile. It leaves out the unnamed drills that the
// suite has already run.
func (s *Suite) Select(names []string) []ServiceDrill {
	return slices.DeleteFunc(Select(s.Profile, DrillsOf(s.Profile), names), func(d ServiceDrill) bool { return d.unnamed && s.results[d.Name] != nil })
}

// Essential returns the names of the few drills that find most defects of a profile's service.
func Essential(p *profile.Profile) []string {
	switch {
	case p.SendsRequests() && p.Request.Idempotent:
		return []string{trial.FailedCommit, trial.Deadlock, trial.RepeatedRequest, "broker-unreachable", "crash-before-publish", "lost-confirm"}
	case p.SendsRequests():
		return []string{trial.FailedCommit, trial.Deadlock, "broker-unreachable", "crash-before-publish", "lost-confirm"}
	case p.Service.UsesDatabase():
		return []string{trial.DuplicateDelivery, "crash-before-ack", "crash-after-commit", "serialization-failure"}
	default:
		return []string{trial.DuplicateDelivery, "crash-before-ack"}
	}
}

// IsNamed reports whether the user has selected the drill, so that its result is reported.
func (d *ServiceDrill) IsNamed() bool { return !d.unnamed }

func drillsThatFindRetryQueues(s *profile.UserService) []string {
	if len(s.Retry) > 0 {
		return nil
	}
	return []string{trial.PoisonMessage, trial.DatabaseOutage}
}

func drillsThatFindParking(s *profile.UserService) []string {
	if s.Parking != "" {
		return nil
	}
	return []string{trial.PoisonMessage}
}

// Title returns the name with spaces for dashes.
func (d *ServiceDrill) Title() string { return strings.ReplaceAll(d.Name, "-", " ") }

// ServiceDrills returns the suite in the order in which it runs.
func ServiceDrills() []ServiceDrill {
	return []ServiceDrill{
		{Name: trial.SteadyLoad, Doc: "Valid messages arrive, and nothing fails.", plan: func(*Suite) plan { return plan{duration: steadyDuration} }},
		{Name: trial.DuplicateDelivery, Doc: "One message in five is published again with the same id, half of them at once.", plan: (*Suite).planDuplicates},
		{Name: "crash-before-ack", Doc: "Acks are lost with their connection, and then the service is killed while it works.", UntilHealed: true,
			plan: (*Suite).planCrash},
		{Name: "crash-after-commit", Doc: "The service is killed after a commit and before its ack, once for each shape of transaction.", UntilHealed: true,
			plan: (*Suite).planCrashAfterCommit},
		{Name: "lost-commit-response", Doc: "A commit succeeds, but the service gets an error, once for each shape of transaction.",
			plan: (*Suite).planLostCommitResponse},
		{Name: "serialization-failure", Doc: "Some commits fail with a serialization failure.", plan: (*Suite).planSerializationFailure},
		{Name: "deadlock", Doc: "Some statements fail in the middle of their transaction, as in a deadlock.", plan: (*Suite).planDeadlock},
		{Name: "lost-response", Doc: "An HTTP call takes effect, but gets no response until the SDK has given up.", plan: (*Suite).planLostResponse},
		{Name: trial.PoisonMessage, Doc: "Some messages are invalid.", plan: (*Suite).planPoison},
		{Name: trial.DatabaseOutage, Doc: "The database is down for 3 s or more.", plan: (*Suite).planOutage},
		{Name: trial.DependencyOutage, Doc: "Every HTTP call gets a 503 response for 3 s or more.", plan: (*Suite).planDependencyOutage},
		{Name: "broker-restart", Doc: "The broker is stopped and started again.", plan: (*Suite).planBrokerRestart},
		{Name: "rolling-restart", Doc: "The service gets SIGTERM while it works, and is started again.", plan: (*Suite).planRollingRestart},
		{Name: trial.LostRetryAck, Doc: "The service publishes a retry, and its ack of the original is lost.", plan: (*Suite).planLostRetryAck,
			reads: []string{trial.DatabaseOutage}},
		{Name: "retry-queue-unavailable", Doc: "The retry queues reject publishes during a database outage.", plan: (*Suite).planRetryUnavailable,
			needs: drillsThatFindRetryQueues, reads: []string{trial.PoisonMessage, trial.DatabaseOutage}},
		{Name: "parking-unavailable", Doc: "The parking queue rejects publishes while invalid messages arrive.", plan: (*Suite).planParkingUnavailable,
			needs: drillsThatFindParking, reads: []string{trial.PoisonMessage}},
		{Name: trial.Reordering, Doc: "Events about one order arrive out of order.", plan: (*Suite).planReordering},
	}
}

func (s *Suite) planDuplicates() plan {
	replay := fmt.Sprintf("{share: %.4g, after: 500ms, immediate: 0.5}", s.sizer().duplicateShare())
	return plan{duration: 4 * time.Second, sets: []profile.Set{drillSetting("publish.replay", replay)}}
}

// planCrash kills the service while it works, which exposes early acks. The load allows for a slow reconnect and for
// Kafka's periodic commit of offsets.
func (s *Suite) planCrash() plan {
	p := plan{skip: s.needsStarted(), duration: 20 * time.Second}
	canDropAcks := s.needsWire() == ""
	switch {
	case s.Profile.Broker == profile.BrokerKafka:
		// On Kafka, the kill first holds a statement in the database proxy, until offsets may have been auto-committed.
		// The delay is there to set up that proxy. It ends before the kill, which must see the usual pace of commits.
		p.faults = append(s.slowDatabase("0s"), "{kind: service.kill, from: 2s, for: 500ms}")
	case !canDropAcks:
		p.faults = append(s.slowDatabase("2s"), "{kind: service.kill, from: 3s, for: 500ms}")
	default:
		p.faults = append(s.slowDatabase("3s"), "{kind: service.lost-ack, from: 500ms, for: 2s, times: 2}", "{kind: service.kill, from: 4s, for: 500ms}")
	}
	return p
}

// planCrashAfterCommit allows time for several restarts: one for each shape of transaction, that is, for each
// combination of tables and operations that the service commits.
func (s *Suite) planCrashAfterCommit() plan {
	return plan{skip: s.needsHeldCommits(), duration: 90 * time.Second, faults: []string{"{kind: service.crash-after-commit, from: 1s, for: 1s}"}}
}

func (s *Suite) planLostCommitResponse() plan {
	return plan{skip: s.needsHeldCommits(), duration: 4 * time.Second, faults: []string{"{kind: service.lost-commit-response, from: 1s, for: 500ms}"}}
}

func (s *Suite) planSerializationFailure() plan {
	return plan{skip: s.needsCommits(), duration: 4 * time.Second, faults: []string{"{kind: service.serialization-failure, from: 1s, for: 2500ms}"}}
}

func (s *Suite) planDeadlock() plan {
	return plan{skip: s.needsCommits(), duration: 4 * time.Second, faults: []string{"{kind: service.deadlock, from: 1s, for: 2500ms}"}}
}

// slowDatabase returns a fault that delays the database for 1.5 s, so that a process that exits in
// that time has uncommitted work. It returns nil if the service does not use the run's database.
func (s *Suite) slowDatabase(from string) []string {
	if s.needsDatabase() != "" {
		return nil
	}
	return []string{"{kind: network.delay, target: database, delay: 50ms, from: " + from + ", for: 1500ms}"}
}

func (s *Suite) planPoison() plan {
	p := plan{duration: 4 * time.Second, sets: []profile.Set{s.poisonSetting()}}
	if len(s.Profile.Load.Bad) == 0 && s.Profile.ServiceAlreadyRunning() {
		p.skip = "a service that is already running gets only the invalid messages that you choose: set load.bad"
	}
	return p
}

func (s *Suite) planOutage() plan {
	return plan{skip: cmp.Or(s.needsStarted(), s.needsDatabase()), duration: s.sizer().outageLoad(), faults: []string{"{kind: postgres.stop, from: 1s, for: 3s}"}}
}

func (s *Suite) planDependencyOutage() plan {
	return plan{skip: cmp.Or(s.needsStarted(), s.needsDependency()), duration: s.sizer().outageLoad(), faults: []string{"{kind: dependency.down, from: 1s, for: 3s}"}}
}

func (s *Suite) planBrokerRestart() plan {
	skip := cmp.Or(s.needsStarted(), s.needsBrokerRestart())
	return plan{skip: skip, duration: 4 * time.Second, faults: []string{"{kind: broker.restart, from: 1s, for: 500ms}"}}
}

func (s *Suite) planRollingRestart() plan {
	return plan{skip: s.needsStarted(), duration: 4 * time.Second, faults: append(s.slowDatabase("500ms"), "{kind: service.stop, from: 1500ms, for: 2s}")}
}

// shortOutage makes the service retry. It ends before a typical first retry tier expires, which
// keeps the drain short.
const shortOutage = "{kind: network.reset, target: database, from: 1500ms, for: 1700ms}"

func (s *Suite) planLostRetryAck() plan {
	return plan{
		skip: cmp.Or(s.needsStarted(), s.needsWire(), s.needsDatabase(), s.needsRetries()), duration: 4 * time.Second,
		faults: []string{shortOutage, "{kind: service.lost-ack, point: after-retry, from: 1s, for: 2500ms}"},
	}
}

func (s *Suite) planRetryUnavailable() plan {
	p := plan{
		skip: cmp.Or(s.needsStarted(), s.needsWire(), s.needsDatabase(), s.needsRetries()), duration: 4 * time.Second,
		faults: []string{shortOutage, "{kind: topology.binding-removed, binding: retry, from: 0s, for: 3500ms}"},
	}
	// The fault must know the retry queues. If the profile lists none, use those that earlier drills have seen.
	if names := s.retryQueues(); len(s.Profile.Service.Retry) == 0 && len(names) > 0 {
		for i, name := range names {
			names[i] = strconv.Quote(name)
		}
		p.sets = []profile.Set{drillSetting("service.retry", "["+strings.Join(names, ", ")+"]")}
	}
	return p
}

func (s *Suite) planParkingUnavailable() plan {
	p := plan{
		skip: cmp.Or(s.needsStarted(), s.needsWire()), duration: 5 * time.Second, sets: []profile.Set{s.poisonSetting()},
		faults: []string{"{kind: topology.parking-unavailable, from: 0s, for: 4500ms}"},
	}
	poisoned := s.results[trial.PoisonMessage]
	if poisoned != nil && poisoned.Messages.Parked == 0 {
		p.skip = cmp.Or(p.skip, "the service parked no poison message")
	}
	// The fault must know the parking queue. If the profile names none, use the one that poison-message has seen.
	if names := trial.ParkingQueues(poisoned); s.Profile.Service.Parking == "" && len(names) > 0 {
		p.sets = append(p.sets, drillSetting("service.parking", names[0]))
	}
	return p
}

func (s *Suite) planLostResponse() plan {
	skip := cmp.Or(s.needsStarted(), s.needsDependency(), s.needsCalls())
	return plan{skip: skip, duration: 4 * time.Second, faults: []string{"{kind: service.lost-response, from: 1s, for: 2s}"}}
}

// needsDependency skips a drill unless the service gets the address of the HTTP stand-in.
func (s *Suite) needsDependency() string {
	if !s.Profile.Service.Has(profile.SourceHTTP) {
		return "the service is not given {{dependency}}"
	}
	return ""
}

// needsCalls skips a drill if steady-load has run, and has counted no effect at the HTTP stand-in.
func (s *Suite) needsCalls() string {
	isHTTP := func(e result.Effects) bool { return e.Source == profile.SourceHTTP }
	if steady := s.results[trial.SteadyLoad]; steady != nil && !slices.ContainsFunc(steady.Counted(), isHTTP) {
		return "no call to {{dependency}} had an effect that names a message"
	}
	return ""
}
