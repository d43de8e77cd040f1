package drill

import (
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the drills of a producer, whose load is HTTP requests.

const failedCommit = "failed-commit"

// DrillsOf returns the suite of a profile, in the order in which it runs.
func DrillsOf(p *profile.Profile) []ServiceDrill {
	if !p.SendsRequests() {
		return ServiceDrills()
	}
	const unreachable = "{kind: network.reset, from: 1s, for: 2s}"
	started := (*Suite).needsStarted
	return []ServiceDrill{
		{Name: steadyLoad, Doc: "Valid requests arrive, and nothing fails.", plan: func(*Suite) plan { return plan{duration: steadyDuration} }, hit: noFault, summary: summaryPublished},
		producerDrill(failedCommit, "One commit in ten fails.", (*Suite).needsCommits,
			counted("commits_failed", "commit", "failed"), "{kind: postgres.commit-fails, from: 1s, for: 2s}"),
		producerDrill("slow-commit", "Three commits take a second, so later ones overtake them.", (*Suite).needsCommits,
			proof{hitOvertaken, tell("commits_overtaken", "commit", "overtaken")}, "{kind: postgres.commit-delay, from: 1s, for: 3s}"),
		producerDrill("broker-unreachable", "Connections to the broker are reset for 2 s.", started,
			proof{hitServer("the service sent nothing to the broker"), fixedSummary("connections reset")}, unreachable),
		producerDrill("crash-before-publish", "The broker is unreachable, and then all processes are killed.", started,
			counted("messages_in_hand", "request", "in hand at SIGKILL"), unreachable, "{kind: service.kill, process: all, from: 2500ms, for: 400ms}"),
		producerDrill("lost-confirm", "An event arrives, but its confirm is lost with the connection.", (*Suite).needsConfirms,
			counted("confirms_dropped", "confirm", "dropped"), "{kind: service.lost-confirm, from: 1s, for: 500ms}"),
		producerDrill("queue-full", "The queue rejects events for 2 s.", started,
			proof{hitQueueFull, func(t *Trial) string {
				return "publishes refused " + count(evidence(t.Result, blockEvidence...), "time")
			}}, "{kind: topology.queue-full, from: 1s, for: 2s}"),
		producerDrill("unroutable", "The queue has no binding for 2 s.", (*Suite).needsMandatory,
			counted("returned", "return", "from the broker"), "{kind: topology.binding-removed, binding: orders, from: 1s, for: 2s}"),
		stoppingServer(producerDrill("broker-restart", "The broker is stopped and started again.", (*Suite).needsBrokerRestart,
			proof{hitServer("the service published nothing around the restart"), fixedSummary("reconnected")}, "{kind: broker.restart, from: 1s, for: 500ms}")),
		{Name: databaseOutage, Doc: "The database is down for 3 s.", UntilHealed: true, stopsServer: true, mustRecover: true,
			plan: func(s *Suite) plan { p := s.planOutage(); p.duration = producerLoad; return p },
			hit:  hitServer("the service did not notice the outage"), summary: withPublished(fixedSummary("reconnected"))},
		{Name: "broker-blocked", Doc: "The broker blocks publishers for longer than a request may take.", UntilHealed: true, stopsServer: true, mustRecover: true,
			plan: (*Suite).planBlocked, hit: hitServer("the service published nothing during the alarm"), summary: withPublished(fixedSummary("memory alarm"))},
	}
}

// producerLoad is enough for a restart of the broker, and for a client's backoff after it. The load ends
// as soon as the service has recovered.
const producerLoad = 40 * time.Second

// proof is how a drill checks that its fault hit, and how it says so.
type proof struct {
	hit  func(*result.Result) result.Check
	text func(*Trial) string
}

func counted(counter, noun, what string) proof {
	return proof{text: tell(counter, noun, what), hit: func(res *result.Result) result.Check {
		return hitIf(res, evidence(res, counter), noun+"s "+what, "the fault missed: 0 "+noun+"s "+what)
	}}
}

func tell(counter, noun, what string) func(*Trial) string {
	return func(t *Trial) string { return count(evidence(t.Result, counter), noun) + " " + what }
}

func producerDrill(name, doc string, skip func(*Suite) string, p proof, faults ...string) ServiceDrill {
	return ServiceDrill{
		Name: name, Doc: doc, UntilHealed: true, mustRecover: true, hit: p.hit, summary: withPublished(p.text),
		plan: func(s *Suite) plan { return plan{skip: skip(s), duration: producerLoad, faults: faults} },
	}
}

func stoppingServer(d ServiceDrill) ServiceDrill {
	d.stopsServer = true
	return d
}

func (s *Suite) planBlocked() plan {
	p := plan{duration: producerLoad, faults: []string{"{kind: broker.memory-alarm, from: 1s, for: 3s}"}}
	if p.sets = []profile.Set{set("request.timeout", min(s.Profile.Request.Timeout, 2*time.Second).String())}; !s.OwnBroker {
		p.skip = "an alarm affects the whole broker, so spillway raises one only on its own: omit --uri"
	}
	return p
}

func (s *Suite) needsConfirms() string {
	if steady := s.results[steadyLoad]; steady != nil && steady.Latency.Confirm == nil {
		return "the service publishes without confirms"
	}
	return ""
}

func (s *Suite) needsMandatory() string {
	if steady := s.results[steadyLoad]; steady != nil && !steady.Requests.Mandatory {
		return "the service publishes without mandatory, so the broker would drop the events silently"
	}
	return ""
}

func hitOvertaken(res *result.Result) result.Check {
	if evidence(res, "commits_delayed") > 0 && evidence(res, "commits_overtaken") == 0 {
		return faultCheck.With(result.CheckNotApplicable, "no commit overtook a slow one: the service commits one order at a time")
	}
	return hitIf(res, evidence(res, "commits_overtaken"), "commits overtaken", "no commit was delayed")
}

func hitQueueFull(res *result.Result) result.Check {
	return hitBlocked(res, "the queue rejected no event")
}

func withPublished(text func(*Trial) string) func(*Trial) string {
	return func(t *Trial) string { return text(t) + ": " + summaryPublished(t) }
}

func summaryPublished(t *Trial) string {
	res := t.Result
	text := number(res.Requests.Published) + " of " + number(res.Messages.Offered) + " requests published"
	if n := res.Requests.NotTaken; n > 0 {
		text += ", " + number(n) + " not taken"
	}
	if n := res.Requests.Repeated; n > 0 {
		text += ", " + number(n) + " more than once"
	}
	if !res.EndsAtQueue() {
		text += ", " + number(res.Messages.Applied) + " applied"
	}
	return text
}

// producerRecovery is recovery for a producer, which must publish a request that was due after its faults.
func (t *Trial) producerRecovery(c result.Check, loadEnd float64) result.Check {
	healed, last := 0.0, t.Result.Requests.LastPublishedDueSeconds
	for _, f := range t.Result.Faults {
		healed = max(healed, f.EndSeconds)
	}
	switch after := loadEnd - healed; {
	case last != nil && *last >= healed:
		return c.With(result.CheckPass, "a request after the fault was published")
	case after < minRecoveryLoadSeconds:
		return c.With(result.CheckUnknown, "only %.1f s of load followed the fault", max(0, after))
	case t.Result.Requests.Pending+t.Result.Requests.NotAudited > 0:
		return c.With(result.CheckUnknown, "the service may yet publish the later requests")
	default:
		return c.With(result.CheckFail, "no request was published in the %.0f s after the fault", after).
			WithFix("make the service replace broken connections")
	}
}

// needed returns the check without which the drill of a producer shows nothing.
func (t *Trial) needed(checks result.Checks) result.Check {
	if t.Result.Requests == nil {
		return result.Check{}
	}
	names := []string{result.CheckEvents}
	if t.Drill.Name == failedCommit {
		names = append(names, result.CheckPhantoms)
	}
	if !t.Result.EndsAtQueue() {
		names = append(names, result.CheckLoss)
	}
	for _, name := range names {
		if c := checks.Named(name); c.Status == result.CheckUnknown {
			return c
		}
	}
	return result.Check{}
}
