package traffic

import (
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

func TestReader_badKindMustFitMessages(t *testing.T) {
	t.Parallel()
	const missing = "[{kind: missing-field, share: 0.1, field: /sku}]"
	for name, row := range map[string]struct{ bad, body, want string }{
		"the example's order":     {missing, "order.json", ""},
		"a field that is nowhere": {"[{kind: bad-json, share: 0.1}, {kind: unknown-schema, share: 0.1, field: /version}]", "order.json", "load.bad.1.kind: order.json: there is no field /version\n"},
		"a number":                {"[{kind: out-of-range, share: 0.1, field: /count}]", "order.json", ""},
		"a text for a number":     {"[{kind: out-of-range, share: 0.1, field: /sku}]", "order.json", "load.bad.0.kind: order.json: the field is not a number\n"},
		"one message without it":  {missing, "a.jsonl", "load.bad.0.kind: a.jsonl: message 2: there is no field /sku\n"},
	} {
		_, _, got := checkExample(t, map[string]string{"a.jsonl": `{"sku": "a"}` + "\n{}"}, map[string]string{"message.body": row.body, "load.bad": row.bad})
		if got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

// Of five invalid messages, two are rejected, one is parked, one takes effect and one is never
// sent.
func TestLoad_poison(t *testing.T) {
	t.Parallel()
	keys := must.Get(random.UniformKeys(1))(t)
	for name, row := range map[string]struct {
		service profile.UserService
		applied bool
		code    string
		parked  int64
	}{
		"of a service whose effects are known": {profile.UserService{Queue: "q", Done: profile.Done{Effects: "select"}}, true, result.CodeExpectation, 1},
		"of one that says what it has handled": {profile.UserService{Queue: "q", Done: profile.Done{SQL: "select"}}, true, "bad-not-judged", 1},
		"of one that tells nothing":            {profile.UserService{Queue: "q"}, false, "bad-not-judged", 1},
		"of spillway's own workers":            {profile.UserService{}, true, result.CodeExpectation, 0},
		"none":                                 {profile.UserService{Queue: "q", Done: profile.Done{SQL: "select"}}, false, "", 1},
	} {
		messages := ledger.New(nil, 0, 0)
		for seq := range int64(4) {
			messages.Arrived(event.Arrival{Seq: seq})
			messages.Sent(event.Sent{Seq: seq})
			messages.Settled(event.Settled{Seq: seq, Outcome: broker.Confirmed, Final: true})
		}
		messages.Arrived(event.Arrival{Seq: 4})
		messages.Shed(4, 0)
		bad := []profile.Bad{{Kind: publish.BadJSON, Share: 1}}
		r := &Load{cfg: Config{Profile: &profile.Profile{Load: profile.Load{Bad: bad}, Service: row.service}}, truth: account.NewTruth(messages.Span())}
		r.orderFactory = &publish.Factory{Keys: keys, CountMin: 1, CountMax: 1, Bad: badKinds(r.cfg.Profile)}
		r.truth.Stored(1, account.InParking)
		r.truth.Effects(2, 0, 1)
		r.truth.Effects(0, 1, 0) // handled, but rejected
		r.truth.NoEffect(0)
		if row.applied {
			r.truth.Effects(3, 1, 0)
		}
		if row.service.Unchecked() {
			r.truth.Unchecked()
		}
		account := messages.Account(r.truth)
		res, f := &result.Result{Messages: result.Messages{ParkedByReason: map[string]int64{event.ReasonUnseen: 3}}}, &validate.Findings{}
		f.Poison(r.orderFactory.BadKind, r.truth, &account, res, r.cfg.Profile)
		all := f.All()
		if (row.code == "" && len(all) > 0) || (row.code != "" && (len(all) != 1 || all[0].Code != row.code || !strings.Contains(all[0].Message(), "1 of 5") || !strings.Contains(all[0].Message(), "message 3"))) {
			t.Errorf("%s: %+v, want %q", name, all, row.code)
		}
		if got := res.Messages.ParkedByReason[publish.BadJSON]; got != row.parked {
			t.Errorf("%s: %d are parked for it, want %d", name, got, row.parked)
		}
		if got := res.Messages.ParkedByReason[event.ReasonUnseen]; got != 3-row.parked {
			t.Errorf("%s: %d of 3 are parked for no known reason, want %d", name, got, 3-row.parked)
		}
	}
}
