package trial_test

import (
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// The runs of a consumer have further tests in package drill, which derives their profiles.

// soundRun returns a run of 100 messages or requests in which every kind of fault has hit twice.
func soundRun(producer bool) (*profile.Profile, *result.Result) {
	none, counters := new(int64), result.Evidence{"shapes": 3}
	for name := range strings.FieldsSeq("acks_dropped processes_ended messages_in_hand copies_refused commits_held commits_failed statements_failed commits_overtaken responses_lost calls_refused confirms_dropped requests_repeated returned") {
		counters[profile.Counter(name)] = 2
	}
	p := &profile.Profile{Service: profile.UserService{Queue: "work", Command: []string{"service"}, Done: profile.Done{SQL: "select", Effects: "select"}}}
	res := &result.Result{
		Observed: result.SeeAll, Phases: []result.Phase{{Name: "load", EndSeconds: 10}}, Faults: []result.Fault{{EndSeconds: 4, Evidence: counters}},
		Service:  &result.UserService{Consumers: []result.ServiceConsumer{{Acked: 100}}, Publishes: []result.ServicePublishes{{}}},
		Messages: result.Messages{Offered: 100, Confirmed: 100, Applied: 100, Republished: 2, Parked: 2, ParkedValid: none, Unacked: none, WithoutEffect: none},
	}
	if producer {
		p.Request.URL, res.Messages.Parked = "http://127.0.0.1/orders", 0
		res.Publish = result.Publish{OrdersWithoutEvent: none, EventsWithoutOrder: none}
		res.Requests = &result.Requests{Published: 97, NotTaken: 3, Repeated: 1, AcceptedWithoutOrder: none, ChangedEventIDs: none, LastPublishedDueSeconds: new(9.0)}
	}
	return p, res
}

func TestJudge_everyDrillNeedsItsFaultToHit(t *testing.T) {
	t.Parallel()
	for _, producer := range []bool{false, true} {
		p, _ := soundRun(producer)
		for _, d := range drill.DrillsOf(p) {
			_, res := soundRun(producer)
			run := trial.Trial{Name: d.Name, Profile: p, Result: res}
			if j := trial.Judge(run); j.Status != trial.Pass {
				t.Errorf("%s after a hit: %s, %s", d.Name, j.Status, j.Summary)
			}
			if d.Name == trial.SteadyLoad || d.Name == trial.Reordering { // they have no fault
				continue
			}
			res.Faults, res.Messages.Republished, res.Messages.Parked = nil, 0, 0
			if j := trial.Judge(run); j.Status != trial.Inconclusive || !j.Missed {
				t.Errorf("%s after a miss: %s, %s", d.Name, j.Status, j.Summary)
			}
		}
	}
}

func TestJudge_producer(t *testing.T) {
	t.Parallel()
	silent := func(loadEnd float64) func(*result.Result) {
		return func(r *result.Result) { r.Requests.LastPublishedDueSeconds, r.Phases[0].EndSeconds = new(3.0), loadEnd }
	}
	for _, row := range []struct {
		drill  string
		change func(*result.Result)
		status trial.Status
		says   string
	}{
		{"queue-full", func(*result.Result) {}, trial.Pass, "publishes refused 2 times: 97 of 100 requests published, 3 not taken, 1 more than once, 100 applied"},
		{"queue-full", func(r *result.Result) { r.Faults[0].Evidence = result.Evidence{"enqueued_anyway": 2} }, trial.Skipped, "beyond its limit"},
		{"slow-commit", func(r *result.Result) { r.Faults[0].Evidence = result.Evidence{"commits_delayed": 3} }, trial.Skipped, "one order at a time"},
		{"broker-unreachable", func(r *result.Result) {
			r.Faults[0].Evidence["connections_refused"], r.Requests.FailedAttempts, r.Requests.WithoutEvent = 7, 3, 1
		}, trial.Pass, "for 4.0 s, 7 connections refused: 97 of 100 requests published, 1 needing no event, 3 not taken, 1 more than once, 100 applied; an event survived 3 failed attempts"},
		{"crash-before-publish", func(r *result.Result) {
			r.Findings = []result.Finding{{Severity: result.Error, Code: result.CodeFaultWithoutEvidence, What: "the reset missed"}}
		}, trial.Inconclusive, "the reset missed"},
		{"repeated-request", func(r *result.Result) { r.Faults[0].Evidence["requests_repeated"] = 0 }, trial.Skipped, "set request.idempotent"},
		{"repeated-request", func(*result.Result) {}, trial.Pass, "2 failed requests repeated (request.idempotent repeats the others too)"},
		{"broker-restart", silent(10), trial.Fail, "no request was published in the 6 s after the fault"},
		{"broker-restart", silent(6), trial.Pass, "recovery not checked"},
		{"broker-restart", func(r *result.Result) { r.Requests.Pending = 1 }, trial.Inconclusive, "events not checked"},
		{"broker-restart", func(r *result.Result) { r.Publish.EventsWithoutOrder = nil }, trial.Pass, "phantoms not checked"},
		{"failed-commit", func(r *result.Result) { r.Publish.EventsWithoutOrder = nil }, trial.Inconclusive, "phantoms not checked"},
	} {
		p, res := soundRun(true)
		row.change(res)
		if j := trial.Judge(trial.Trial{Name: row.drill, Profile: p, Result: res}); j.Status != row.status || !strings.Contains(j.Summary, row.says) {
			t.Errorf("%s: %s, %q; want %s, %q", row.drill, j.Status, j.Summary, row.status, row.says)
		}
	}
}

func TestJudge_listedEffectNeedsTheCommits(t *testing.T) {
	t.Parallel()
	for want, writes := range map[trial.Status]profile.Writes{trial.Pass: {Ignore: []string{"audit"}}, trial.Inconclusive: {Effects: []string{"orders"}}} {
		p, res := soundRun(false)
		p.Service.Env, p.Service.Writes = map[string]string{"DATABASE": "{{postgres}}"}, writes
		res.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeCommitsUnread, What: "the slot is gone"}}
		if j := trial.Judge(trial.Trial{Name: "duplicate-delivery", Profile: p, Result: res}); j.Status != want {
			t.Errorf("%+v: %s, %s; want %s", writes, j.Status, j.Summary, want)
		}
	}
}

func TestJudge_poisonThatIsStillRetriedDoesNotPass(t *testing.T) {
	t.Parallel()
	p, res := soundRun(false)
	p.Load.Bad = []profile.Bad{{Kind: "bad-json"}}
	// One message waits for a retry, after too few deliveries to prove a loop.
	res.Messages.Delivered = res.Messages.Offered + 1
	res.Messages.QueuedAtEnd = 1
	res.Messages.Queues = []result.QueueAtEnd{{Name: "retry", Role: result.RoleRetry, Messages: 1}}

	j := trial.Judge(trial.Trial{Name: trial.PoisonMessage, Profile: p, Result: res})
	if j.Status != trial.Inconclusive || !strings.Contains(j.Summary, "may never give up") {
		t.Errorf("%s, %q; want inconclusive, since the retries may never end", j.Status, j.Summary)
	}
}
