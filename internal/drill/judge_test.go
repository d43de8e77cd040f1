package drill

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/trial"
)

// trialOf returns a run of a drill in which 500 messages were applied and the fault occurred, after
// change. Its verdict is that of a real run.
func trialOf(t *testing.T, name string, change func(*Trial, *result.Messages, *validate.Findings)) *Trial {
	t.Helper()
	p, _ := newSuite(t).derive(t, name)
	res := published()
	res.Drain = &result.Drain{IdleSeconds: 30, Waiting: 500}
	res.Service.Consumers = []result.ServiceConsumer{{Queue: "work", Acked: 500}}
	res.Messages = result.Messages{Offered: 500, Confirmed: 500, Delivered: 500, Applied: 500, Republished: 100, Queues: []result.QueueAtEnd{},
		ParkedValid: new(int64), Unacked: new(int64), WithoutEffect: new(int64), InvalidApplied: new(int64)}
	res.Phases = []result.Phase{{Name: "load", EndSeconds: 10}}
	res.Faults = []result.Fault{{Kind: profile.FaultServiceLostAck, StartSeconds: 1, EndSeconds: 4, Evidence: result.Evidence{"acks_dropped": 2, "processes_ended": 1, "messages_in_hand": 8, "copies_refused": 4}}}
	tr, f := &Trial{Drill: serviceDrill(name), Profile: p, Result: res}, &validate.Findings{}
	change(tr, &res.Messages, f)
	result.OmitUnobserved(res)
	f.Check(res, p)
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
	type change = func(*Trial, *result.Messages, *validate.Findings)
	left := func(n int64, queue, role string) change {
		return func(_ *Trial, m *result.Messages, _ *validate.Findings) { leave(m, n, queue, role) }
	}
	invalid := func(code string) change {
		return func(_ *Trial, _ *result.Messages, f *validate.Findings) { f.Invalid(code, "%s", code) }
	}
	hotLoop := func(_ *Trial, _ *result.Messages, f *validate.Findings) {
		f.Warn(result.CodeRequeueLoop, "requeued at once; add a delay")
	}
	noEvidence := func(t *Trial, _ *result.Messages, f *validate.Findings) {
		t.Result.Faults[0].Evidence = nil
		f.Invalid(result.CodeFaultWithoutEvidence, "no effect")
	}
	without := func(evidence ...string) change {
		return func(t *Trial, _ *result.Messages, _ *validate.Findings) {
			for _, name := range evidence {
				delete(t.Result.Faults[0].Evidence, profile.Counter(name))
			}
		}
	}
	// The load has ended 6 s after the fault, and before the recovery.
	unrecovered := func(thresholds ...string) change {
		return func(t *Trial, _ *result.Messages, _ *validate.Findings) {
			t.Profile.Thresholds = thresholds
			t.Result.Faults[0].Storm = &result.Storm{Outcome: result.StormUndecided, RecoveryAtLeastSeconds: new(6.0)}
			t.Result.RetryStorm = *t.Result.Faults[0].Storm
		}
	}
	const recovers = "retry_storm.recovery_seconds<30s"
	for name, row := range map[string]struct {
		drill   string
		change  change
		status  Status
		summary string
	}{
		"a long back-off passes":     {trial.DatabaseOutage, left(150, "retry.3m", result.RoleRetry), Pass, "150 still waiting for a retry"},
		"parked valid messages pass": {trial.DatabaseOutage, left(150, "error", result.RoleParking), Pass, "150 valid messages parked in error"},
		"parking after the outage":   {trial.DatabaseOutage, left(450, "error", result.RoleParking), Fail, "only 50 of 500 applied"},
		"retrying after the outage":  {trial.DatabaseOutage, left(450, "retry.3m", result.RoleRetry), Fail, "only 50 of 500 applied"},
		"a stalled consumer":         {"broker-restart", left(150, "work", result.RoleWork), Fail, "150 messages still queued"},
		"retries without a fault":    {trial.SteadyLoad, left(3, "retry.3m", result.RoleRetry), Fail, "3 messages still queued"},
		"parked poison":              {trial.PoisonMessage, left(10, "error", result.RoleParking), Pass, "10 parked in error"},
		"poison in a long back-off":  {trial.PoisonMessage, left(10, "retry.3m", result.RoleRetry), Inconclusive, "may never give up"},
		"no poison was seen":         {trial.PoisonMessage, left(0, "error", result.RoleParking), Inconclusive, "no invalid message"},
		"doubled retries still wait": {"lost-ack-after-retry", left(9, "retry.3m", result.RoleRetry), Pass, "; duplicates not checked"},
		"an outage without effect":   {trial.DatabaseOutage, noEvidence, Inconclusive, "did not notice"},
		"no process was killed":      {"crash-before-ack", noEvidence, Inconclusive, "was not killed"},
		"no ack was dropped":         {"crash-before-ack", without("acks_dropped"), Inconclusive, "no ack was dropped"},
		"the kill hit no work":       {"crash-before-ack", without("messages_in_hand"), Inconclusive, "did not hit a consumer at work"},
		"a crash":                    {"crash-before-ack", without(), Pass, "2 acks dropped, then SIGKILL with 8 messages in hand: nothing lost, no second effect in service.done.effects"},
		"a quorum parking queue": {"parking-unavailable", func(t *Trial, _ *result.Messages, _ *validate.Findings) {
			t.Result.Faults[0].Evidence = result.Evidence{"enqueued_anyway": 9}
		}, Skipped, "cannot be made to reject"},
		"a retry falls due during the audit": {trial.PoisonMessage, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 1, "work", result.RoleWork)
			t.Result.Drain.Waiting = 0
		}, Inconclusive, "may never give up"},
		"a rebalance outlasts the drain": {"crash-before-ack", func(t *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 115, "work", result.RoleWork)
			t.Result.Drain.Timer, t.Result.Drain.NeededSeconds = "the group's rebalance", new(54.2)
		}, Inconclusive, "set drain.timeout to 55s or more"},
		"a loop that nobody counted": {trial.PoisonMessage, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 10, "retry.2s", result.RoleRetry)
			m.Delivered, t.Result.Observed = 650, result.SeeAll&^result.SeeDeliveries
		}, Pass, "; loops not checked"},
		"unconfirmed messages": {trial.SteadyLoad, func(_ *Trial, m *result.Messages, _ *validate.Findings) {
			m.Confirmed, m.Applied = 490, 490
		}, Inconclusive, "confirmed only 490"},
		"an incomplete audit": {trial.SteadyLoad, func(_ *Trial, m *result.Messages, _ *validate.Findings) {
			m.NotAudited, m.Applied = 10, 490
		}, Inconclusive, "10 messages could not be audited"},
		"the broker refuses the service": {trial.SteadyLoad, func(_ *Trial, m *result.Messages, f *validate.Findings) {
			m.Lost = 4
			f.Broken("lost", "lost")
			f.Warn(result.CodeBrokerRefused, "no exchange 'shipping'; add it")
		}, Inconclusive, "no exchange 'shipping'"},
		"nothing took effect": {trial.SteadyLoad, func(_ *Trial, m *result.Messages, f *validate.Findings) {
			leave(m, 500, "error", result.RoleParking)
			m.ParkedValid = new(int64(500))
			f.Warn(result.CodeSetupSuspect, "column sku does not exist; check")
		}, Inconclusive, "column sku"},
		"no service.done": {trial.SteadyLoad, func(t *Trial, _ *result.Messages, _ *validate.Findings) {
			t.Result.Observed &^= result.SeeEffects
		}, Inconclusive, "a lost message could not be detected: set service.done.sql"},
		"a kill without the wire": {"crash-before-ack", func(t *Trial, _ *result.Messages, _ *validate.Findings) {
			delete(t.Result.Faults[0].Evidence, "acks_dropped")
			t.Result.Service.Consumers, t.Result.Observed = nil, result.SeeAll&^result.SeeDeliveries
		}, Pass, "SIGKILL with 8 messages in hand: nothing lost"},
		"SIGTERM hit no process":       {"rolling-restart", noEvidence, Inconclusive, "no process"},
		"parking rejected nothing":     {"parking-unavailable", noEvidence, Inconclusive, "rejected no message"},
		"a side fault without effect":  {"rolling-restart", invalid(result.CodeFaultWithoutEvidence), Pass, "nothing lost"},
		"a hot loop in an outage":      {trial.DatabaseOutage, hotLoop, Fail, "requeued at once"},
		"a hot loop without parking":   {"parking-unavailable", hotLoop, Pass, "rejected 4 messages"},
		"a busy machine":               {trial.SteadyLoad, invalid("probe-gap"), Pass, "500 of 500 applied"},
		"the database did not restart": {trial.DatabaseOutage, invalid(result.CodeFaultFailed), Inconclusive, result.CodeFaultFailed},
		"a server died":                {trial.SteadyLoad, invalid("server-died"), Inconclusive, "server-died"},
		"retries held in the work queue": {trial.DatabaseOutage, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 150, "work", result.RoleWork)
			t.Result.Service.Publishes = []result.ServicePublishes{{RoutingKey: "work", Published: 150}}
		}, Pass, "150 still waiting"},
		"retries block the work queue": {trial.DatabaseOutage, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 396, "work", result.RoleWork)
			t.Result.Service.Publishes = []result.ServicePublishes{{RoutingKey: "work", Published: 18}}
			t.Result.Service.Consumers = []result.ServiceConsumer{{Queue: "work", Prefetch: 8, Released: 8}}
		}, Fail, "fill the prefetch of 8"},
		"an early end hides no failure to recover": {trial.DatabaseOutage, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			t.CatchUp, t.Profile.Load.Duration = true, 40*time.Second
			leave(m, 250, "error", result.RoleParking)
		}, Fail, "only 250 of 500 applied"},
		"a warm-up hides no failure to recover": {trial.DatabaseOutage, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			t.Profile.Load.Warmup = 4 * time.Second
			leave(m, 250, "error", result.RoleParking)
		}, Fail, "only 250 of 500 applied"},
		"an undecided threshold":  {trial.DatabaseOutage, unrecovered(recovers), Inconclusive, recovers + " is undecided"},
		"a recovery that is late": {trial.DatabaseOutage, unrecovered("retry_storm.recovery_seconds<5s"), Fail, "<5s does not hold"},
		"a missed threshold beside an undecided one": {
			trial.DatabaseOutage, unrecovered(recovers, "messages.applied>500"), Fail, "messages.applied>500 does not hold",
		},
		"a stall beside an undecided threshold": {"broker-restart", func(t *Trial, m *result.Messages, f *validate.Findings) {
			unrecovered(recovers)(t, m, f)
			leave(m, 150, "work", result.RoleWork)
		}, Fail, "150 messages still queued"},
		"a slow service": {trial.SteadyLoad, func(t *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 150, "work", result.RoleWork)
			t.Result.Drain.IdleSeconds = 0.2
		}, Inconclusive, "was still working on 150 messages"},
		"poison circles through a retry queue": {trial.PoisonMessage, func(_ *Trial, m *result.Messages, _ *validate.Findings) {
			leave(m, 10, "retry.2s", result.RoleRetry)
			m.Delivered += 150
		}, Fail, "after about 16 deliveries each"},
		"poison took effect": {trial.PoisonMessage, func(_ *Trial, m *result.Messages, f *validate.Findings) {
			m.InvalidApplied = new(int64(3))
			f.Missed(result.CodeExpectation, "3 took effect; none may")
		}, Fail, "3 deliberately invalid messages took effect"},
		"a wrong routing key": {trial.SteadyLoad, func(_ *Trial, m *result.Messages, _ *validate.Findings) {
			m.Returned, m.Confirmed, m.Applied = 500, 0, 0
		}, Inconclusive, "message.routing_key"},
		"a loss although the fault left no evidence": {"rolling-restart", func(t *Trial, m *result.Messages, f *validate.Findings) {
			noEvidence(t, m, f)
			m.Lost = 4
			f.Broken("lost", "lost")
		}, Fail, "4 lost"},
		"the diagnosis leads": {"duplicate-delivery", func(_ *Trial, _ *result.Messages, f *validate.Findings) {
			f.Broken("duplicate-effects", "doubled")
			f.Broken(result.CodeNotIdempotent, "100 applied twice: not idempotent; add an inbox")
		}, Fail, "100 applied twice: not idempotent"},
		"events without ids": {"duplicate-delivery", func(t *Trial, _ *result.Messages, _ *validate.Findings) {
			t.Result.Observed &^= result.SeeDuplicates
		}, Pass, "duplicates not checked"},
	} {
		tr := trialOf(t, row.drill, row.change)
		j := tr.Judge()
		if j.Status != row.status || !strings.Contains(j.Summary, row.summary) {
			t.Errorf("%s: %s with %q, want %s with %q", name, j.Status, j.Summary, row.status, row.summary)
		}
		broken := tr.Result.BrokeGuarantee()
		j.AlignResult(tr.Result)
		if v := tr.Result.Verdict; (row.status == Pass && v != result.Pass) || (row.status == Fail && v != result.Fail) {
			t.Errorf("%s: the run's verdict is %s", name, v)
		}
		o := NewResult(row.drill, tr.Result, nil, 1)
		j.Apply(&o)
		if want := map[bool]int{true: result.ExitBroken, false: result.ExitMissed}[broken]; row.status == Fail && o.ExitCode != want {
			t.Errorf("%s: exit code %d, want %d", name, o.ExitCode, want)
		}
		if failed := len(o.Checks.With(result.CheckFail)) > 0; (failed && row.status == Pass) || (!failed && row.status == Fail) {
			t.Errorf("%s: %s with the checks %+v", name, o.Status, o.Checks)
		}
		if o.Status != row.status || (o.ExitCode == result.ExitPass) != (row.status == Pass) || (len(o.Reasons) == 0) != (row.status == Pass) {
			t.Errorf("%s: outcome %+v", name, o)
		}
	}
}

func TestJudge_notesHaveLoggedErrorOrDraft(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[result.Verdict]string{result.Pass: "put it under service: writes: {effects: [notes]}", result.Fail: "the service logged once: no sku"} {
		res := &result.Result{
			Messages: result.Messages{Offered: 9, Confirmed: 9, Applied: 9}, Observed: result.SeeAll,
			Service:  &result.UserService{Commits: &result.Commits{Draft: "writes: {effects: [notes]}"}},
			Findings: []result.Finding{{Severity: result.Info, Code: result.CodeLoggedError, What: "the service logged once: no sku"}},
		}
		if verdict == result.Fail {
			res.Findings = append(res.Findings, result.Finding{Severity: result.Warning, Code: result.CodeRequeueLoop, What: "a loop"})
		}
		j, o := (&Trial{Drill: &ServiceDrill{Name: trial.SteadyLoad}, Profile: &profile.Profile{}, Result: res}).Judge(), Result{}
		if j.Apply(&o); len(o.Notes) != 1 || !strings.HasSuffix(o.Notes[0], want) {
			t.Errorf("%s (%s): notes %q, want %s", o.Status, o.Summary, o.Notes, want)
		}
	}
}

func TestJudge_steadyLoadThatDiffersClearsNoEffect(t *testing.T) {
	t.Parallel()
	differs := []result.Finding{{Severity: result.Warning, Code: result.CodeWritesDiffer, What: "stock.reserved differs"}}
	for want, findings := range map[result.CheckStatus][]result.Finding{result.CheckNotApplicable: nil, result.CheckUnknown: differs} {
		res := &result.Result{
			Messages: result.Messages{Offered: 9, Confirmed: 9, Applied: 9}, Observed: result.SeeAll &^ result.SeeDuplicates,
			Service: &result.UserService{Commits: &result.Commits{}}, Findings: findings,
		}
		p := newSuite(t, "service.writes={effects: [stock.reserved]}").Profile
		j := (&Trial{Drill: &ServiceDrill{Name: trial.SteadyLoad}, Profile: p, Result: res}).Judge()
		if got := j.Checks.Named(result.CheckEffects); got.Status != want {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}
