package diagnosis_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/deliveries"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
	"spillway/internal/validate/diagnosis"
)

// steps are the words of a script. Each is an event about message 0, on the queue "orders" or the
// route "retry".
var steps = map[string]wiretap.Event{
	"consume":       {Kind: wiretap.Consuming, Prefetch: 2},
	"consume-1":     {Kind: wiretap.Consuming, Prefetch: 1},
	"consume-all":   {Kind: wiretap.Consuming},
	"qos":           {Kind: wiretap.PrefetchChanged, Prefetch: 2},
	"cancel":        {Kind: wiretap.Cancelled},
	"disconnect":    {Kind: wiretap.Disconnected, Text: "forced; bye"},
	"channel-error": {Kind: wiretap.ChannelFailed, Text: "no exchange"},
	"refuse":        {Kind: wiretap.Refused, Code: 404, Text: "no exchange 'a; b'"},
	"deny":          {Kind: wiretap.Refused, Code: 403, Text: "no access"},
	"revoke":        {Kind: wiretap.Revoked},
	"time-out":      {Kind: wiretap.Revoked, Text: "timed out"},
	"drop":          {Kind: wiretap.Released, MissedHeartbeat: 2 * time.Second},
	"silenced":      {Kind: wiretap.Disconnected, MissedHeartbeat: 2 * time.Second},
	"block":         {Kind: wiretap.Blocked},
	"unblock":       {Kind: wiretap.Unblocked},
	"blind":         {Kind: wiretap.Blind, Text: "TLS"},
	"deliver":       {Kind: wiretap.Delivered},
	"auto":          {Kind: wiretap.Delivered, AutoAck: true},
	"redeliver":     {Kind: wiretap.Delivered, Redelivered: true},
	"ack":           {Kind: wiretap.Acked},
	"reject":        {Kind: wiretap.Rejected},
	"requeue":       {Kind: wiretap.Rejected, Requeue: true},
	"release":       {Kind: wiretap.Released},
	"publish":       {Kind: wiretap.Published},
	"publish-safe":  {Kind: wiretap.Published, Mandatory: true, Confirming: true},
	"publish-tx":    {Kind: wiretap.Published, Transacted: true},
	"confirm":       {Kind: wiretap.Confirmed},
	"nack":          {Kind: wiretap.Nacked},
	"return":        {Kind: wiretap.Returned},
}

var epoch = time.Unix(1_000_000, 0)

// play records a script. Events are 1 ms apart. "wait" advances 5 s, "replay" is a duplicate
// publish, and "stop" starts the service's shutdown.
func play(t *testing.T, onWire bool, script string) *deliveries.Recorder {
	t.Helper()
	r, now, deliveredAt := deliveries.NewRecorder(onWire), epoch, epoch
	for word := range strings.FieldsSeq(script) {
		now = now.Add(time.Millisecond)
		e, known := steps[word]
		switch {
		case word == "wait":
			now = now.Add(5 * time.Second)
		case word == "replay":
			r.Sent(event.Sent{Republish: true})
		case word == "stop":
			r.Stopping(now, time.Second)
		case !known:
			t.Fatalf("unknown step %q", word)
		default:
			if e.Kind == wiretap.Delivered {
				deliveredAt = now
			}
			e.At, e.DeliveredAt, e.Queue, e.RoutingKey = now, deliveredAt, "orders", "retry"
			r.Observe(&e)
		}
	}
	return r
}

// audit gives messages 0, 1, ... a problem each. All problems fail the run.
func audit(problems ...account.Problem) diagnosis.Audit {
	var all []account.Exception
	for seq, p := range problems {
		if p != 0 {
			all = append(all, account.Exception{Seq: int64(seq), Problems: p, Queues: []string{"orders"}})
		}
	}
	return diagnosis.Audit{Exceptions: slices.Values(all), Bad: func(int64) bool { return false }, Failing: ^account.Problem(0)}
}

func lines(all []result.Finding) (out []string) {
	for _, d := range all {
		out = append(out, fmt.Sprintf("%s %s: %s", map[bool]string{true: "error", false: "warning"}[(d.Severity == result.Error)], d.Code, d.Message()))
	}
	return out
}

func TestDiagnose(t *testing.T) {
	t.Parallel()
	const lost, stuck, twice, idle, parked = account.Lost, account.Stuck, account.Duplicated, account.WithoutEffect, account.Parked
	loop := "consume deliver requeue " + strings.Repeat("redeliver requeue ", 11)
	crashes := "consume deliver release cancel consume redeliver release cancel wait stop"
	bad := func(a *diagnosis.Audit) { a.Bad = func(int64) bool { return true } }
	faulted := func(a *diagnosis.Audit) { a.Disruptions, a.HealedAt = 1, epoch.Add(time.Second) }
	refusals := func(n int64) func(*diagnosis.Audit) { return func(a *diagnosis.Audit) { a.MaxWithoutEffect = &n } }
	returns := func(n int) string { return "consume deliver " + strings.Repeat("requeue wait redeliver ", n) }
	limited := func(a *diagnosis.Audit) { a.DeliveryLimits = map[string]int64{"orders": 3} }
	for name, row := range map[string]struct {
		script        string
		problem, next account.Problem // of message 0, and of one that was never delivered
		change        func(*diagnosis.Audit)
		outside       bool
		want          string // the start of the only diagnosis; "" for none
	}{
		"sound":          {script: "consume deliver publish-safe confirm ack deliver ack"},
		"auto-ack loss":  {script: "consume-all auto", problem: lost, want: "error auto-ack: 1 message was lost from orders under auto-ack"},
		"auto-ack risk":  {script: "consume-all auto", want: "warning auto-ack: 1 message was delivered from orders under auto-ack"},
		"acked and lost": {script: "consume deliver ack", problem: lost, want: "error acked-without-effect: 1 message was acked and lost"},
		"acked and lost after a retry": {
			script: "consume deliver publish-safe confirm deliver ack ack", problem: lost, want: "error acked-without-effect",
		},
		"committed without its event": {
			script: "consume deliver ack", problem: lost, change: func(a *diagnosis.Audit) { a.AwaitsEvent = func(int64) bool { return true } },
			want: "error event-only-in-memory: 1 message was committed without the event of service.done.event",
		},
		"an allowed loss": {script: "consume deliver ack", problem: lost, change: func(a *diagnosis.Audit) { a.Failing = stuck }, want: "warning acked-without-effect"},
		"a bad message":   {script: "consume deliver ack", problem: lost, change: bad, want: "error acked-without-effect: 1 deliberately invalid message was acked"},
		"another message": {script: "consume deliver ack", next: lost},
		"lost by broker":  {script: "consume deliver release", problem: lost},
		"not audited":     {script: "consume deliver ack", problem: account.NotAudited},

		"rejected": {script: "consume deliver reject", problem: lost, want: "error rejected-without-dead-letter: 1 message was rejected"},
		"dead letter dropped": {
			script: "consume deliver reject", problem: lost, change: func(a *diagnosis.Audit) { a.DeadLettering = map[string]bool{"orders": true} },
			want: "error rejected-without-dead-letter: 1 message was rejected and lost from orders: the dead-letter queue rejected",
		},
		"dead letter dropped in a fault": {
			script: "consume deliver reject", problem: lost,
			change: func(a *diagnosis.Audit) {
				bad(a)
				a.DeadLettering = map[string]bool{"orders": true}
				a.ParkingRefused = true
			},
			want: "error rejected-without-dead-letter: 1 deliberately invalid message was rejected and lost from orders: " +
				"at-most-once dead-lettering dropped them while the parking queue was unavailable; " +
				"declare orders with x-queue-type: quorum, x-dead-letter-strategy: at-least-once and x-overflow: reject-publish, " +
				"or, if invalid messages may be lost, put under service: discards_invalid: true",
		},
		"rejected and parked":  {script: "consume deliver reject", problem: parked},
		"dropped at a requeue": {script: "consume deliver requeue", problem: lost, want: "error rejected-without-dead-letter: 1 message was requeued and lost"},

		"copy vanished": {script: "consume deliver publish ack", problem: lost, want: `error retry-unroutable: 1 message was lost as a copy to routing key "retry" of the default exchange: no queue is bound`},
		"copy returned": {script: "consume deliver publish-safe ack return", problem: lost, want: "error retry-unroutable: .*returned it"},
		"copy nacked":   {script: "consume deliver publish-safe nack ack", problem: lost, want: "error retry-unroutable: .*nacked it"},
		"copy dropped":  {script: "consume deliver publish-safe confirm ack", problem: lost, want: "error retry-unroutable: .*a queue took it"},
		"no exchange":   {script: "consume deliver publish ack channel-error", problem: lost, want: `error retry-unroutable: .*closed the channel \(no exchange\)`},

		"requeue loop":            {script: loop + "stop", problem: stuck, next: stuck, want: "error requeue-loop: 1 message was requeued 12 times to orders and never acked, with 1 more waiting:"},
		"a handled message loops": {script: loop + "stop", problem: account.Unacked, next: stuck, want: "error requeue-loop: .* with 1 more waiting:"},
		"loop to the limit":       {script: loop, problem: lost, want: "error requeue-loop: 1 message was requeued 12 times and lost"},
		"hot loop that ended":     {script: loop + "redeliver ack", want: "warning requeue-loop: 1 message was requeued 12 times to orders without a backoff"},
		"backlog after an outage": {script: loop + "stop", problem: stuck, change: func(a *diagnosis.Audit) { a.HealedAt = epoch.Add(time.Second) }, want: "warning requeue-loop"},
		"requeues with a backoff": {script: "consume " + strings.Repeat("redeliver requeue wait ", 12) + "redeliver ack"},

		"beyond the limit":       {script: returns(4) + "ack", change: limited, want: "warning delivery-limit: 1 message was requeued up to 4 times .* limit of 3, and would have dropped"},
		"within the limit":       {script: returns(3) + "ack", change: limited},
		"without a limit":        {script: returns(30) + "ack"},
		"the broker has counted": {script: returns(3) + "requeue", problem: parked, change: limited},
		"a retry counts anew":    {script: returns(3) + "reject " + returns(3) + "ack", change: limited},
		"two copies count apart": {script: "replay " + returns(6) + "ack", change: limited},

		"full prefetch":      {script: "consume-1 deliver wait stop release", problem: stuck, next: stuck, want: "error prefetch-stalled: 1 message was held from orders for 5.00 s without an ack or reject, with 1 more waiting: the prefetch of 1 is full"},
		"unsettled":          {script: "consume deliver wait stop release", problem: stuck, want: "error prefetch-stalled: .*leaves some deliveries unsettled"},
		"applied, not acked": {script: "consume-1 deliver wait stop release", problem: account.Unacked, next: stuck, want: "error prefetch-stalled"},
		"nothing waits":      {script: "consume-1 deliver wait stop release", problem: account.Unacked},
		"slow consumer":      {script: "consume-1 deliver wait requeue redeliver wait stop release", problem: stuck, next: stuck},
		"a delayed retry":    {script: "consume-1 deliver publish-safe confirm ack deliver wait stop release", problem: stuck},

		"no reconnect":        {script: "consume cancel disconnect wait stop", next: stuck, want: `error no-reconnect: 1 message was left in orders without a consumer for 5.00 s: .* \(forced; bye\); reconnect`},
		"reconnected":         {script: "consume cancel disconnect consume wait stop cancel", next: stuck},
		"just disconnected":   {script: "consume wait cancel disconnect stop", next: stuck},
		"polls by basic.get":  {script: "deliver ack wait stop", next: stuck},
		"crash loop":          {script: crashes, problem: stuck, next: stuck, change: func(a *diagnosis.Audit) { a.Exits = 2 }, want: "error crash-loop: 1 message was delivered up to 2 times from orders and never settled, with 1 more waiting: the service crashes"},
		"crashed and parked":  {script: crashes, problem: parked, change: func(a *diagnosis.Audit) { a.Exits = 2 }, want: "warning crash-loop"},
		"crashed and lost":    {script: crashes, problem: lost, want: "error crash-loop: .*closes its channel"},
		"killed by the fault": {script: "consume deliver release redeliver release redeliver stop release", problem: stuck, change: func(a *diagnosis.Audit) { a.Disruptions = 1 }},

		"missed heartbeats are no crashes": {
			script: strings.Repeat("consume redeliver drop cancel silenced ", 3) + "wait stop", problem: stuck, change: func(a *diagnosis.Audit) { a.Exits = 3 },
			want: "error missed-heartbeats: .*3 times, since the service sent nothing within the timeout of 2",
		},
		"missed heartbeats once": {script: "consume deliver drop cancel silenced consume redeliver ack", want: "warning missed-heartbeats"},
		"silenced by the fault":  {script: "consume deliver drop cancel silenced consume redeliver ack", change: faulted},
		"a blocked consumer":     {script: "consume deliver block wait unblock ack", want: "warning consumer-blocked: an alarm blocked a consumer of orders for 5"},
		"a blocked publisher":    {script: "block wait unblock consume deliver ack"},

		"timed out": {
			script: "consume deliver wait revoke cancel ack consume redeliver ack",
			want:   "warning consumer-timeout: 1 message was taken back to orders .* for 5.00 s; lower the prefetch",
		},
		"timed out and applied": {script: "consume deliver revoke cancel wait stop release", problem: account.Unacked, want: "warning consumer-timeout: 1 message"},
		"timed out and stuck":   {script: "consume deliver revoke cancel wait stop release", problem: stuck, want: "error consumer-timeout: 1 message was left"},
		"timeouts are no crashes": {
			script: "consume " + strings.Repeat("redeliver time-out release ", 4) + "stop", problem: stuck, change: faulted, want: "error consumer-timeout",
		},
		"the queue was deleted": {script: "consume deliver revoke cancel ack"},
		"cancelled by a fault":  {script: "consume deliver revoke cancel consume redeliver ack", change: faulted},

		"refused":                {script: "refuse refuse", want: "warning broker-refused: the broker refused the service 2 times: no exchange 'a; b'; .* setup.definitions$"},
		"refused variously":      {script: "deny refuse", want: "warning broker-refused: .* 2 times, at first with: no access; .*login"},
		"refused during a fault": {script: "refuse", change: faulted},
		"refused after a fault":  {script: "wait refuse", change: faulted, want: "warning broker-refused: the broker refused the service once"},

		"doubled by a redelivery": {script: "consume deliver release redeliver ack", problem: twice, want: "error not-idempotent: .*after a redelivery"},
		"doubled by a publish":    {script: "consume deliver ack replay deliver ack", problem: twice, want: "error not-idempotent: .*after a duplicate publish"},
		"doubled by a retry":      {script: "consume deliver publish-safe confirm ack deliver ack", problem: twice, want: "error not-idempotent: .*after a retry"},
		"doubled in one delivery": {script: "consume deliver ack", problem: twice, want: "error not-idempotent: .*in a single delivery"},
		"doubled, from outside":   {script: "replay", outside: true, problem: twice, want: "error not-idempotent: .*after a duplicate publish"},
		"doubled, reason unknown": {outside: true, problem: twice, want: "error not-idempotent: 1 message was applied more than once: "},

		"a refusal":                {script: "consume deliver ack", problem: idle},
		"claimed before a failure": {script: "consume deliver requeue redeliver ack", problem: idle, want: "warning claimed-without-effect"},
		"among other refusals":     {script: "consume deliver requeue redeliver ack", problem: idle, next: idle},
		"refusals within expect":   {script: "consume deliver requeue redeliver ack", problem: idle, change: refusals(1)},
		"refusals beyond expect":   {outside: true, problem: idle, change: refusals(0), want: "error claimed-without-effect: 1 message was recorded"},
		"a refused bad message":    {script: "consume deliver requeue redeliver ack", problem: idle, change: func(a *diagnosis.Audit) { bad(a); refusals(0)(a) }},

		"unlimited prefetch":     {script: "consume-all deliver ack", want: "warning unlimited-prefetch"},
		"qos after consume":      {script: "consume-all qos deliver ack"},
		"ack before confirm":     {script: "consume deliver publish-safe ack confirm deliver ack", want: "warning ack-before-confirm: 1 message was acked"},
		"ack before publish":     {script: "consume deliver ack publish-safe confirm deliver ack", want: "warning ack-before-confirm"},
		"parked without confirm": {script: "consume deliver publish ack", problem: parked, want: "warning ack-before-confirm"},
		"a transaction":          {script: "consume deliver publish-tx ack deliver ack"},
		"an output event":        {script: "consume deliver publish ack"},
		"an event and a replay":  {script: "consume deliver publish ack replay deliver ack"},
		"two copies at once":     {script: "consume deliver deliver publish-safe confirm publish-safe ack confirm ack deliver ack"},

		"blind: a loss":     {script: "consume deliver ack blind", problem: lost},
		"blind: a backlog":  {script: "consume cancel blind wait stop", next: stuck},
		"blind: a confirm":  {script: "consume deliver publish ack deliver ack blind"},
		"blind: a double":   {script: "consume deliver ack blind", problem: twice, want: "error not-idempotent: 1 message was applied more than once: "},
		"outside: any loss": {outside: true, problem: lost, next: stuck},
	} {
		a := audit(row.problem, row.next)
		if row.change != nil {
			row.change(&a)
		}
		got := lines(wireOf(play(t, !row.outside, row.script)).Diagnose(a))
		if (row.want == "" && len(got) > 0) || (row.want != "" && (len(got) != 1 || !regexp.MustCompile("^"+row.want).MatchString(got[0]))) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, row.want)
		}
	}
}

func TestDiagnose_outputEventIsNotRetryCopy(t *testing.T) {
	t.Parallel()
	r := play(t, true, "consume")
	for seq := range int64(diagnosis.OutputThreshold + 1) {
		for _, e := range []wiretap.Event{steps["deliver"], steps["publish"], steps["ack"]} {
			e.Seq, e.Queue = seq, "orders"
			r.Observe(&e)
		}
	}
	for want, a := range map[string]diagnosis.Audit{
		result.CodeAckedWithoutEffect: audit(account.Lost),
		result.CodeRetryUnroutable:    audit(slices.Repeat([]account.Problem{account.Lost}, diagnosis.OutputThreshold)...),
	} {
		if got := wireOf(r).Diagnose(a); len(got) != 1 || got[0].Code != want {
			t.Errorf("got %q, want %s", lines(got), want)
		}
	}
}

func TestDiagnose_namesBrokenDeadLettering(t *testing.T) {
	t.Parallel()
	a := audit(account.Lost)
	a.BrokenDeadLettering = map[string]string{"orders": "its exchange is missing"}
	if got := wireOf(play(t, true, "consume deliver reject")).Diagnose(a); len(got) != 1 || got[0].Why != "its exchange is missing" {
		t.Errorf("got %q", lines(got))
	}
}

func TestDiagnose_onlyWarnsOfARejectedMessageThatWasDiscarded(t *testing.T) {
	t.Parallel()
	a := audit()
	a.Bad = func(int64) bool { return true }
	a.Discarded = []int64{0}
	rejected := wireOf(play(t, true, "consume deliver reject"))
	if queue, wasRejected := rejected.RejectedFrom(0); queue != "orders" || !wasRejected {
		t.Errorf("rejected: %v, from %q", wasRejected, queue)
	}
	const want = "warning rejected-without-dead-letter: 1 deliberately invalid message was rejected"
	if got := lines(rejected.Diagnose(a)); len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if _, wasRejected := wireOf(play(t, true, "consume deliver requeue")).RejectedFrom(0); wasRejected {
		t.Error("a requeue counts as a rejection")
	}
}

func TestSummary_countsDeliveriesWithoutID(t *testing.T) {
	t.Parallel()
	r := play(t, true, "consume deliver ack")
	for _, queue := range []string{"orders", "replies"} { // no message of the run was in the second
		r.Observe(&wiretap.Event{Kind: wiretap.Delivered, Queue: queue, Seq: -1})
	}
	if got := r.Summary().DeliveriesWithoutID; got != 1 {
		t.Errorf("got %d, want 1", got)
	}
}

func TestNeverAcked(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]int64{
		"consume deliver ack deliver wait stop release":  1,
		"consume deliver ack deliver stop release":       0,
		"consume deliver release cancel wait stop":       0,
		"consume deliver blind wait stop release cancel": 0,
	} {
		if got := wireOf(play(t, true, script)).NeverAcked(audit(account.Unacked).Exceptions); got != want {
			t.Errorf("%s: %d, want %d", script, got, want)
		}
	}
}

func TestTimedOut(t *testing.T) {
	t.Parallel()
	for script, want := range map[string][2]int64{
		"consume deliver wait stop release":                            {0, 1},
		"consume deliver revoke cancel wait stop release":              {1, 0},
		"consume deliver time-out release redeliver stop release":      {1, 0},
		"consume deliver time-out release redeliver wait stop release": {0, 1},
	} {
		r, unacked := play(t, true, script), audit(account.Unacked).Exceptions
		if got := [2]int64{wireOf(r).TimedOut(unacked), wireOf(r).NeverAcked(unacked)}; got != want {
			t.Errorf("%s: timed out and never acked %v, want %v", script, got, want)
		}
	}
}

func TestBusy(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]bool{"deliver ack": false, "deliver": false, "wait deliver": true, "deliver wait ack deliver ack": false} {
		if got := play(t, true, script).Busy(epoch.Add(5500*time.Millisecond), time.Second); got != want {
			t.Errorf("%s: %v, want %v", script, got, want)
		}
	}
}

func TestSummary(t *testing.T) {
	t.Parallel()
	const others = `"latency_end":"","commits":null,"effects":null,"cpu_seconds_per_message":null,"cpu_cores":null,"memory_peak_bytes":null,"memory_growth_bytes_per_message":null`
	for want, r := range map[string]*deliveries.Recorder{
		`{"observed":"outside",` + others + `,"incomplete":"","connections":null,"consumers":null,"publishes":null}`: play(t, false, ""),
		`{"observed":"wire",` + others + `,"incomplete":"TLS","connections":null,"consumers":null,"publishes":null}`: play(t, true, "consume deliver blind"),
		`{"observed":"wire",` + others + `,"incomplete":"","connections":0,"consumers":[{"queue":"orders","prefetch":2,"auto_ack":false,"deliveries":4,"acked":1,` +
			`"requeued":1,"rejected":1,"released":1,"polled":false}],"publishes":[{"exchange":"","routing_key":"retry","published":1,"confirmed":null,"nacked":null,"returned":null}],"channel_errors":0}`: play(
			t, true, "consume deliver requeue redeliver release redeliver publish ack deliver reject"),
	} {
		if got := string(must.Get(json.Marshal(r.Summary()))(t)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// wireOf returns the evidence of a recorder that gets no further event.
func wireOf(r *deliveries.Recorder) (wire *diagnosis.Wire) {
	r.Read(func(w *diagnosis.Wire) { wire = w })
	return wire
}

func TestReturned(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]bool{
		"deliver requeue":               true,
		"deliver release":               true,
		"deliver requeue redeliver ack": false,
		"deliver requeue redeliver":     false,
		"deliver reject":                false,
		"deliver deliver ack requeue":   false,
		"deliver requeue blind":         false,
	} {
		returned := slices.Collect(wireOf(play(t, true, script)).Returned(diagnosis.Requeued | diagnosis.Released))
		if got := len(returned) == 1; got != want {
			t.Errorf("%s: returned is %t", script, got)
		}
	}
}

func TestDiagnose_ackedAndLostFollowsTheCommitsAndTheOrder(t *testing.T) {
	t.Parallel()
	always := func(int64) bool { return true }
	for want, audit := range map[string]diagnosis.Audit{
		"acks before its commit":   {},
		"a commit names each":      {HasCommit: always},
		"came after a newer event": {HasCommit: always, CameLate: always},
	} {
		audit.Bad = func(int64) bool { return false }
		audit.Exceptions = slices.Values([]account.Exception{{Problems: account.Lost}})
		play(t, true, "consume deliver ack").Read(func(w *diagnosis.Wire) {
			if found := w.Diagnose(audit); len(found) != 1 || found[0].Code != result.CodeAckedWithoutEffect || !strings.Contains(found[0].Why, want) {
				t.Errorf("%+v, want %q", found, want)
			}
		})
	}
}

// A kill can take a message that the broker has sent under auto-ack, and the proxy has yet to see.
func TestDiagnose_countsLossWithoutCause(t *testing.T) {
	t.Parallel()
	for dropped, want := range map[int64]string{
		0: "1 message was lost from orders under auto-ack, and 2 more for an unknown reason",
		2: "1 message was lost from orders under auto-ack",
	} {
		a := audit(account.Lost, account.Lost, account.Lost)
		a.Drops.Lost = dropped
		play(t, true, "consume auto").Read(func(w *diagnosis.Wire) {
			if got := w.Diagnose(a)[0].What; got != want {
				t.Errorf("with %d dropped by the broker: %q, want %q", dropped, got, want)
			}
		})
	}
}
