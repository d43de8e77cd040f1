package drill

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// trial returns a run of a drill in which 500 messages were applied and the fault occurred, after
// change. Its verdict is that of a real run.
func trial(t *testing.T, name string, change func(*Trial, *result.Messages, *verdict.Findings)) *Trial {
	t.Helper()
	p, _ := newSuite(t).derive(t, name)
	res := published()
	res.Messages = result.Messages{Offered: 500, Confirmed: 500, Delivered: 500, Applied: 500, Republished: 100, Queues: []result.QueueAtEnd{}}
	res.Phases = []result.Phase{{Name: "load", EndSeconds: 10}}
	res.Faults = []result.Fault{{Kind: profile.FaultServiceLostAck, StartSeconds: 1, EndSeconds: 4, Evidence: map[string]float64{"acks_dropped": 2, "processes_ended": 1, "copies_refused": 4}}}
	tr, f := &Trial{Drill: serviceDrill(name), Profile: p, Result: res}, &verdict.Findings{}
	change(tr, &res.Messages, f)
	f.CheckExpectations(res, p)
	f.Decide(res, false)
	return tr
}

// leave moves applied messages into a queue.
func leave(m *result.Messages, n int64, queue, role string) {
	m.Applied -= n
	m.Queues = append(m.Queues, result.QueueAtEnd{Name: queue, Role: role, Messages: n})
	if role == result.RoleParking {
		m.Parked += n
	} else {
		m.QueuedAtEnd += n
	}
}

func TestJudge(t *testing.T) {
	t.Parallel()
	type change = func(*Trial, *result.Messages, *verdict.Findings)
	left := func(n int64, queue, role string) change {
		return func(_ *Trial, m *result.Messages, _ *verdict.Findings) { leave(m, n, queue, role) }
	}
	invalid := func(code string) change {
		return func(_ *Trial, _ *result.Messages, f *verdict.Findings) { f.Invalid(code, "%s", code) }
	}
	hotLoop := func(_ *Trial, _ *result.Messages, f *verdict.Findings) {
		f.Warn(result.CodeRequeueLoop, "requeued at once; add a delay")
	}
	noEvidence := func(t *Trial, _ *result.Messages, f *verdict.Findings) {
		t.Result.Faults[0].Evidence = nil
		f.Invalid(codeFaultWithoutEvidence, "no effect")
	}
	for name, row := range map[string]struct {
		drill   string
		change  change
		status  Status
		summary string
	}{
		"a long back-off passes":     {databaseOutage, left(150, "retry.3m", result.RoleRetry), Pass, "150 still waiting for a retry"},
		"parked valid messages pass": {databaseOutage, left(150, "error", result.RoleParking), Pass, "150 valid messages parked in error"},
		"parking after the outage":   {databaseOutage, left(450, "error", result.RoleParking), Fail, "only 50 of 500 applied"},
		"retrying after the outage":  {databaseOutage, left(450, "retry.3m", result.RoleRetry), Fail, "only 50 of 500 applied"},
		"a stalled consumer":         {"broker-restart", left(150, "work", result.RoleWork), Fail, "150 messages still queued"},
		"retries without a fault":    {steadyLoad, left(3, "retry.3m", result.RoleRetry), Fail, "3 messages still queued"},
		"parked poison":              {poisonMessage, left(10, "error", result.RoleParking), Pass, "10 parked in error"},
		"poison in a long back-off":  {poisonMessage, left(10, "retry.3m", result.RoleRetry), Pass, "10 still waiting"},
		"no poison was seen":         {poisonMessage, left(0, "error", result.RoleParking), Skipped, "no invalid message"},
		"doubled retries still wait": {"lost-ack-after-retry", left(9, "retry.3m", result.RoleRetry), Skipped, "could not be detected yet"},
		"an outage without effect":   {databaseOutage, noEvidence, Skipped, "did not notice"},
		"no ack was dropped":         {"crash-before-ack", noEvidence, Skipped, "no ack to drop"},
		"a kill without the wire": {"crash-before-ack", func(t *Trial, _ *result.Messages, _ *verdict.Findings) {
			t.Result.Faults[0].Kind = profile.FaultServiceKill
		}, Pass, "acks cannot be dropped"},
		"SIGTERM was ignored":          {"rolling-restart", noEvidence, Skipped, "did not exit"},
		"parking rejected nothing":     {"parking-unavailable", noEvidence, Skipped, "rejected no message"},
		"a side fault without effect":  {"rolling-restart", invalid(codeFaultWithoutEvidence), Pass, "nothing lost"},
		"a hot loop in an outage":      {databaseOutage, hotLoop, Fail, "requeued at once"},
		"a hot loop without parking":   {"parking-unavailable", hotLoop, Pass, "rejected 4 messages"},
		"a busy machine":               {steadyLoad, invalid("probe-gap"), Pass, "500 of 500 applied"},
		"the database did not restart": {databaseOutage, invalid(codeFaultFailed), Inconclusive, codeFaultFailed},
		"a server died":                {steadyLoad, invalid("server-died"), Inconclusive, "server-died"},
		"retries held in the work queue": {databaseOutage, func(t *Trial, m *result.Messages, _ *verdict.Findings) {
			leave(m, 150, "work", result.RoleWork)
			t.Result.Service.Publishes = []result.ServicePublishes{{RoutingKey: "work", Published: 150}}
		}, Pass, "150 still waiting"},
		"retries block the work queue": {databaseOutage, func(t *Trial, m *result.Messages, _ *verdict.Findings) {
			leave(m, 396, "work", result.RoleWork)
			t.Result.Service.Publishes = []result.ServicePublishes{{RoutingKey: "work", Published: 18}}
			t.Result.Service.Consumers = []result.ServiceConsumer{{Queue: "work", Prefetch: 8, Released: 8}}
		}, Fail, "fill the prefetch of 8"},
		"a warm-up hides no failure to recover": {databaseOutage, func(t *Trial, m *result.Messages, _ *verdict.Findings) {
			t.Profile.Load.Warmup = 4 * time.Second
			leave(m, 250, "error", result.RoleParking)
		}, Fail, "only 250 of 500 applied"},
		"a slow service": {steadyLoad, func(t *Trial, m *result.Messages, _ *verdict.Findings) {
			leave(m, 150, "work", result.RoleWork)
			t.StillApplying = true
		}, Inconclusive, "was still working on 150 messages"},
		"poison circles through a retry queue": {poisonMessage, func(_ *Trial, m *result.Messages, _ *verdict.Findings) {
			leave(m, 10, "retry.2s", result.RoleRetry)
			m.Delivered += 150
		}, Fail, "after about 16 deliveries each"},
		"poison took effect": {poisonMessage, func(_ *Trial, _ *result.Messages, f *verdict.Findings) {
			f.Missed(result.CodeExpectation, "3 took effect; none may")
		}, Fail, "3 took effect"},
		"a wrong routing key": {steadyLoad, func(_ *Trial, m *result.Messages, _ *verdict.Findings) {
			m.Returned, m.Confirmed, m.Applied = 500, 0, 0
		}, Inconclusive, "message.routing_key"},
		"a loss although the fault left no evidence": {"rolling-restart", func(t *Trial, m *result.Messages, f *verdict.Findings) {
			noEvidence(t, m, f)
			m.Lost = 4
			f.Broken("lost", "lost")
		}, Fail, "4 lost"},
		"the diagnosis leads": {"duplicate-delivery", func(_ *Trial, _ *result.Messages, f *verdict.Findings) {
			f.Broken("duplicate-effects", "doubled")
			f.Broken(result.CodeNotIdempotent, "100 applied twice: not idempotent; add an inbox")
		}, Fail, "100 applied twice: not idempotent"},
		"events without ids": {"duplicate-delivery", func(_ *Trial, _ *result.Messages, f *verdict.Findings) {
			f.Warn("events-unnamed", "no message_id")
		}, Skipped, "could not be detected"},
	} {
		tr := trial(t, row.drill, row.change)
		j := tr.Judge()
		if j.Status != row.status || !strings.Contains(j.Summary, row.summary) {
			t.Errorf("%s: %s with %q, want %s with %q", name, j.Status, j.Summary, row.status, row.summary)
		}
		j.AlignResult(tr.Result)
		if v := tr.Result.Verdict; row.status == Pass && v != result.Pass || row.status == Fail && v != result.Fail {
			t.Errorf("%s: the run's verdict is %s", name, v)
		}
		o := NewOutcome(row.drill, tr.Result, nil, 1)
		tr.Judge().Apply(&o)
		if o.Status != row.status || (o.ExitCode == result.ExitPass) != (row.status == Pass) || (len(o.Reasons) == 0) != (row.status == Pass) {
			t.Errorf("%s: outcome %+v", name, o)
		}
	}
}
