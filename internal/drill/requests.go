package drill

import (
	"time"

	"spillway/internal/profile"
	"spillway/internal/validate/trial"
)

// This file has the drills of a producer, whose load is HTTP requests.

// DrillsOf returns the suite of a profile, in the order in which it runs.
func DrillsOf(p *profile.Profile) []ServiceDrill {
	if !p.SendsRequests() {
		return ServiceDrills()
	}
	const unreachable = "{kind: network.reset, from: 1s, for: 2s}"
	needsStarted := (*Suite).needsStarted
	return []ServiceDrill{
		{Name: trial.SteadyLoad, Doc: "Valid requests arrive, and nothing fails.", plan: func(*Suite) plan { return plan{duration: steadyDuration} }},
		producerDrill(trial.FailedCommit, "One commit in ten fails.", (*Suite).needsCommits,
			"{kind: postgres.commit-fails, from: 1s, for: 2s}"),
		producerDrill(trial.Deadlock, "Some statements fail in the middle of their transaction, as in a deadlock.", (*Suite).needsCommits,
			"{kind: service.deadlock, from: 1s, for: 2s}"),
		producerDrill(trial.RepeatedRequest, "The client repeats requests that got no response, while some commits fail.", (*Suite).needsCommits,
			"{kind: service.repeated-request, from: 500ms, for: 2500ms}", "{kind: postgres.commit-fails, from: 1s, for: 1500ms}"),
		producerDrill("slow-commit", "Three commits or more take a second, so later ones overtake them.", (*Suite).needsCommits,
			"{kind: postgres.commit-delay, from: 1s, for: 3s}"),
		producerDrill("broker-unreachable", "Connections to the broker are reset for 2 s or more.", needsStarted, unreachable),
		producerDrill("crash-before-publish", "The broker is unreachable, and then all processes are killed.", needsStarted,
			unreachable, "{kind: service.kill, process: all, from: 2500ms, for: 400ms}"),
		producerDrill("lost-confirm", "An event arrives, but its confirm is lost with the connection.", (*Suite).needsConfirms,
			"{kind: service.lost-confirm, from: 1s, for: 500ms}"),
		producerDrill("queue-full", "The queue rejects events for 2 s or more.", needsStarted,
			"{kind: topology.queue-full, from: 1s, for: 2s}"),
		producerDrill("unroutable", "The queue has no binding for 2 s or more.", (*Suite).needsMandatory,
			"{kind: topology.binding-removed, binding: orders, from: 1s, for: 2s}"),
		producerDrill("broker-restart", "The broker is stopped and started again.", (*Suite).needsBrokerRestart,
			"{kind: broker.restart, from: 1s, for: 500ms}"),
		{Name: trial.DatabaseOutage, Doc: "The database is down for 3 s or more.", UntilHealed: true,
			plan: (*Suite).planProducerOutage},
		{Name: "broker-blocked", Doc: "The broker blocks publishers for longer than a request may take.", UntilHealed: true,
			plan: (*Suite).planBlocked},
	}
}

// producerLoad is the longest load of a producer's drill. It leaves time for a fault that lasts
// until it has hit the service, and for a client's backoff after that. The load ends as soon as the
// service has recovered.
const producerLoad = 75 * time.Second

func producerDrill(name, doc string, skip func(*Suite) string, faults ...string) ServiceDrill {
	return ServiceDrill{
		Name: name, Doc: doc, UntilHealed: true,
		plan: func(s *Suite) plan { return plan{skip: skip(s), duration: producerLoad, faults: faults} },
	}
}

func (s *Suite) planProducerOutage() plan {
	p := s.planOutage()
	p.duration = producerLoad
	return p
}

func (s *Suite) planBlocked() plan {
	p := plan{duration: producerLoad, faults: []string{"{kind: broker.memory-alarm, from: 1s, for: 3s}"}}
	p.sets = []profile.Set{drillSetting("request.timeout", min(s.Profile.Request.Timeout, 2*time.Second).String())}
	if !s.OwnBroker {
		p.skip = "an alarm affects the whole broker, so spillway raises one only on its own: omit --uri"
	}
	return p
}

func (s *Suite) needsConfirms() string {
	if steady := s.results[trial.SteadyLoad]; steady != nil && steady.Latency.Confirm == nil {
		return "the service publishes without confirms"
	}
	return ""
}

func (s *Suite) needsMandatory() string {
	if steady := s.results[trial.SteadyLoad]; steady != nil && !steady.Requests.Mandatory {
		return "the service publishes without mandatory, so the broker would drop the events silently"
	}
	return ""
}
