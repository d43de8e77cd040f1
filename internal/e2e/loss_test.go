//go:build all

package e2e

import (
	"testing"

	"spillway/internal/result"
)

func TestLoss_ofMessageAtTheDeliveryLimit(t *testing.T) {
	t.Parallel()
	for _, block := range []string{claimSQL, reserveSQL} { // commits name the messages, or do not
		r := runProfile(t, procedureService(t, block, "service.env.REQUEUE=reject", "drain.timeout=3s"), 4)
		if !r.Known("messages.lost") || r.Messages.Lost != 1 || !r.HasFinding(result.CodeRequeueLoop) || r.HasFinding(result.CodeDeliveryLimit) {
			t.Errorf("%s: account %+v, findings %+v; want 1 lost in a requeue loop", block, r.Messages, r.Findings)
		}
	}
}

// The broker holds a dead letter that it cannot route, and delivers it to nobody. Only its statistics show that
// message, so the audit must wait for them.
func TestLoss_isNotClaimedIfTheBrokerHidesTheMessage(t *testing.T) {
	t.Parallel()
	r := runProfile(t, procedureService(t, claimSQL, "service.env.REQUEUE=reject", "service.env.DEAD_LETTER=nowhere", "drain.timeout=3s"), 3)
	if m := r.Messages; m.Lost != 0 || m.QueuedAtEnd != 1 || !r.HasFinding(result.CodeHeldByBroker) {
		t.Errorf("account %+v, findings %+v; want 1 message held by the broker", m, r.Findings)
	}
}

// The broker is RabbitMQ 4.3, which does not count a nack.
func TestDeliveryLimit_warnsOfUncountedNacks(t *testing.T) {
	t.Parallel()
	r := runProfile(t, procedureService(t, claimSQL, "service.env.REQUEUE=nack"), 0)
	if r.Messages.Applied != 100 || !r.HasFinding(result.CodeDeliveryLimit) {
		t.Errorf("account %+v, findings %+v; want all applied, and the warning", r.Messages, r.Findings)
	}
}

// A commit names message 10, and service.done never reports it. A delay in the query stands for a job.
func TestLoss_isUnknownIfAJobMayFinishTheMessage(t *testing.T) {
	t.Parallel()
	for delay, want := range map[string]struct {
		code             int
		lost, notAudited int64
	}{"0s": {code: 4, lost: 1}, "1s": {code: 5, notAudited: 1}} {
		done := `service.done={sql: "select id from orders where id not like '%000000000a' and at <= clock_timestamp() - interval '` + delay + `'"}`
		r := runProfile(t, procedureService(t, claimSQL, done, "drain.timeout=5s"), want.code)
		if m := r.Messages; m.Lost != want.lost || m.NotAudited != want.notAudited {
			t.Errorf("a delay of %s: account %+v, want %+v", delay, m, want)
		}
	}
}

func TestRowSecurity_warnsUnlessTheRoleIsOrdinary(t *testing.T) {
	t.Parallel()
	const schema = "id text); alter table orders enable row level security; create policy everyone on orders using (true); " +
		"create role drill in role pg_read_all_data, pg_write_all_data; select (1"
	for options, want := range map[string]bool{"-c role=none": true, "-c role=drill": false} {
		r := runProfile(t, declaringService(t, schema, arrayBody, "service.done={}", "service.env.INSERT=insert into orders values ($1)", "service.env.PGOPTIONS="+options), 0)
		if r.HasFinding(result.CodeRowSecurityBypassed) != want || r.Messages.Applied != 100 {
			t.Errorf("PGOPTIONS=%s: account %+v, findings %+v", options, r.Messages, r.Findings)
		}
	}
}
