package validate

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

func TestFirstMessages_finding(t *testing.T) {
	t.Parallel()
	orders := []TableWrite{{Table: "orders", Op: "insert", Columns: strings.Fields("a b c d e f g h i j")}}
	for want, c := range map[string]struct {
		change func(*FirstMessages)
		logged bool
	}{
		"of 9 deliveries the service acked 4, rejected 3 and requeued 2, it committed nothing; compare m.json with": {change: func(*FirstMessages) {}},
		"it committed nothing; fix the logged error":                                                                {func(*FirstMessages) {}, true},
		"the service got no delivery":                                                                               {change: func(e *FirstMessages) { e.Consumers = e.Consumers[:0] }},
		"9 messages under auto-ack":                                                                                 {change: func(e *FirstMessages) { e.Consumers[0].AutoAck = true }},
		`acks are not observed, the broker answered "no"; check message, setup and service.done`: {change: func(e *FirstMessages) {
			e.Consumers, e.CommitsRead, e.Refusal, e.Profile.Service.Done.SQL = nil, false, "no", "select"
		}},
		"it wrote orders (insert of a, b, c, d, e, f, g, h and 2 more), a message is named by no column; in m.json, put {{id}}": {change: func(e *FirstMessages) { e.Writes = orders }},
		"in m.json, replace the key 1000{{seq}} by 207{{seq 7}}": {change: func(e *FirstMessages) {
			e.Writes, e.NumberKey = orders, "1000{{seq}}"
		}},
		"named by inbox.id; make service.done return the values of inbox.id": {change: func(e *FirstMessages) {
			e.Writes, e.Profile.Service.Done.SQL = []TableWrite{{Table: "inbox", Op: "update", Naming: []string{"id"}}}, "select"
		}},
	} {
		e := &FirstMessages{
			Profile: &profile.Profile{Message: profile.Message{Body: "m.json"}, Service: profile.UserService{Queue: "work", Command: []string{"./a"}}}, CommitsRead: true,
			Consumers: []result.ServiceConsumer{{Deliveries: 9, Acked: 4, Rejected: 3, Requeued: 2}},
		}
		c.change(e)
		if got := e.Finding(result.CodeNoKnownID, c.logged).Message(); !strings.Contains(got, want) {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestLoggedErrors_replaceAdviceOnlyIfMostMessagesFail(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		count              int64
		faults             []profile.Fault
		noEffect, replaces bool
	}{
		"a few": {count: 49}, "many": {count: 50, replaces: true}, "many in an outage": {count: 900, faults: []profile.Fault{{}}}, "a crash": {count: 1, noEffect: true, replaces: true},
	} {
		var f Findings
		f.LoggedErrors([]LoggedError{{Quote: "no sku", Count: c.count}}, &profile.Profile{Faults: c.faults}, 100, c.noEffect)
		res := &result.Result{Findings: f.All(), Bottleneck: &result.Bottleneck{Advice: "Add handlers."}}
		if adviseOnErrors(res); len(describe.Findings(res, result.CodeLoggedError)) != 1 || strings.Contains(res.Bottleneck.Advice, "logged error") != c.replaces {
			t.Errorf("%s: %v, %s", name, res.Findings, res.Bottleneck.Advice)
		}
	}
}

// A service may answer a violated constraint with a row that records the failure, and so names the message.
func TestLoggedErrors_doubtCommitsAfterViolatedConstraints(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		logged  LoggedError
		change  func(*profile.Profile)
		doubted bool
	}{
		"most messages":     {LoggedError{Count: 99, Constraint: true}, func(*profile.Profile) {}, true},
		"a few":             {LoggedError{Count: 49, Constraint: true}, func(*profile.Profile) {}, false},
		"deadlocks":         {LoggedError{Count: 99}, func(*profile.Profile) {}, false},
		"with duplicates":   {LoggedError{Count: 99, Constraint: true}, func(p *profile.Profile) { p.Publish.Replay.Share = 1 }, false},
		"effects are named": {LoggedError{Count: 99, Constraint: true}, func(p *profile.Profile) { p.Service.Writes.Effects = []string{"orders"} }, false},
		"with service.done": {LoggedError{Count: 99, Constraint: true}, func(p *profile.Profile) { p.Service.Done.SQL = "select id from orders" }, false},
	} {
		p := &profile.Profile{Service: profile.UserService{Queue: "orders"}}
		c.change(p)
		var f Findings
		f.LoggedErrors([]LoggedError{c.logged}, p, 100, false)
		if res := (&result.Result{Findings: f.All()}); res.HasFinding(result.CodeConstraintViolations) != c.doubted {
			t.Errorf("%s: %v", name, res.Findings)
		}
	}
}
