package validate

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/workers/retry"
)

// serviceRun returns a sound run of a fully observed service, with a fault and invalid messages.
func serviceRun() (*result.Result, *profile.Profile) {
	p := &profile.Profile{
		Service: profile.UserService{Queue: "work", Command: []string{"service"}, Done: profile.Done{
			SQL: "select id from inbox", Effects: "select id, count(*) from reservations r join stock using (sku) group by id", Versions: "select",
		}},
		Load:   profile.Load{Bad: []profile.Bad{{Share: 0.1}}, Aggregates: profile.Aggregates{Versions: 3}},
		Expect: profile.Expect{Queued: new(int64), OrderViolations: new(int64)},
	}
	return &result.Result{Verdict: result.Pass, Observed: result.SeeAll, Drain: &result.Drain{Completed: true}, Messages: result.Messages{
		Offered: 100, Confirmed: 100, Delivered: 100, Applied: 90, Parked: 10,
		ParkedValid: new(int64), Unacked: new(int64), WithoutEffect: new(int64), OrderViolations: new(int64), InvalidApplied: new(int64),
	}}, p
}

func TestCheckRun_missingObservationsAreUnknown(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		remove func(*result.Result, *profile.Profile)
		want   string
	}{
		"nothing": {func(*result.Result, *profile.Profile) {}, ""},
		"the effects query": {func(r *result.Result, p *profile.Profile) {
			p.Service.Done.Effects, r.Messages.WithoutEffect = "", nil
			r.Observed &^= result.SeeDuplicates
		}, "; effects and duplicates not checked"},
		"the wire":           {func(r *result.Result, _ *profile.Profile) { r.Observed &^= result.SeeDeliveries }, "; loops not checked"},
		"the versions query": {func(r *result.Result, _ *profile.Profile) { r.Messages.OrderViolations = nil }, "; order not checked"},
		"service.done": {func(r *result.Result, p *profile.Profile) {
			p.Service.Done, r.Messages.WithoutEffect, r.Messages.Unacked, r.Messages.OrderViolations = profile.Done{}, nil, nil, nil
			r.Observed &^= result.SeeEffects | result.SeeDuplicates
		}, "; loss, effects, duplicates, acks and order not checked"},
		"a queue": {func(r *result.Result, _ *profile.Profile) { r.Messages.NotAudited, r.Messages.Unacked = 1, nil },
			"; loss, effects, duplicates, acks, parking, poison and expect.queued not checked"},
	} {
		r, p := serviceRun()
		row.remove(r, p)
		result.OmitUnobserved(r)
		r.Checks = CheckRun(r, p)
		if got := result.NotChecked(r.Checks.Unchecked()); got != row.want || !strings.HasSuffix(describe.Sentence(r), "10 parked"+row.want) {
			t.Errorf("without %s: %q, want it to end with %q", name, describe.Sentence(r), row.want)
		}
		if others := len(r.Checks) - len(r.Checks.With(result.CheckPass)) - len(r.Checks.Unchecked()); others > 0 {
			t.Errorf("without %s, %d checks neither pass nor are unknown: %+v", name, others, r.Checks)
		}
	}
}

func TestOmitUnobserved_keepsDuplicatesThatWereSeen(t *testing.T) {
	t.Parallel()
	for found, known := range map[int64]bool{0: false, 47: true} {
		r := &result.Result{Observed: result.SeeAll &^ result.SeeDuplicates, Messages: result.Messages{DuplicateEffects: found}}
		result.OmitUnobserved(r)
		if r.Known("messages.duplicate_effects") != known || r.Threshold("messages.duplicate_effects==0").OK {
			t.Errorf("%d duplicates: known %v, want %v and a missed threshold", found, !known, known)
		}
	}
}

func TestEffectSource_namesTables(t *testing.T) {
	t.Parallel()
	_, p := serviceRun()
	for query, want := range map[string]string{
		p.Service.Done.Effects:                               " (reservations, stock)",
		`SELECT id, extract(epoch from at) FROM app."Mails"`: ` (app."Mails")`,
		"select * from count_effects()":                      "",
	} {
		p.Service.Done.Effects = query
		if got := EffectSource(p); got != "service.done.effects"+want {
			t.Errorf("%s: %s", query, got)
		}
	}
}

func TestParkingReasons(t *testing.T) {
	t.Parallel()
	m := &result.Messages{ParkedByReason: map[string]int64{string(retry.ForbiddenTransition): 3, "attempts-exhausted": 2, "bad-json": 0}}
	if got, want := parkingReasons(m), " (attempts-exhausted 2, rejected by the effect 3)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckRun_namesTheSourcesOfEffects(t *testing.T) {
	t.Parallel()
	const query = "service.done.effects (reservations, stock)"
	for name, row := range map[string]struct {
		mails               result.Effects
		perMessage          int
		duplicates, effects string // the start of the status and the evidence
	}{
		"two each":        {result.Effects{Total: 9, Fewest: 2, Most: 2}, 0, "pass no second effect in " + query + " or the mails", "pass no effect is missing in " + query + " or the mails"},
		"some have none":  {result.Effects{Total: 9, Most: 1, Absorbed: 3}, 0, "pass no second effect in " + query + " or the mails (3 sent again", "unknown a message had 0 to 1 effects in the mails"},
		"it varies":       {result.Effects{Total: 9, Fewest: 1, Most: 2}, 0, "unknown a message had 1 to 2", "unknown a message had 1 to 2"},
		"one may follow":  {result.Effects{Total: 9, Most: 1}, 1, "pass", "unknown some effects in the mails were not found"},
		"a type has none": {result.Effects{Total: 9, Fewest: 1, Most: 1, HasExemptType: true}, 1, "pass", "unknown a type of message.versions never had an effect in the mails"},
		"none arrived":    {result.Effects{}, 0, "pass no second effect in " + query + "$", "pass 0 messages"},
	} {
		r, p := serviceRun()
		row.mails.Source, p.Service.Done.PerMessage.Mail = profile.SourceMail, row.perMessage
		r.Service = &result.UserService{Effects: []result.Effects{row.mails}}
		for check, want := range map[string]string{result.CheckDuplicates: row.duplicates, result.CheckEffects: row.effects} {
			if c := CheckRun(r, p).Named(check); !strings.HasPrefix(string(c.Status)+" "+c.Evidence+"$", want) {
				t.Errorf("%s: %+v, want %q", name, c, want)
			}
		}
	}
}

func TestCheckRun_producer(t *testing.T) {
	t.Parallel()
	violates := func(code string) func(*result.Result) {
		return func(r *result.Result) { r.Findings = []result.Finding{{Severity: result.Error, Code: code}} }
	}
	for want, change := range map[string]func(*result.Result){
		"":                                 func(*result.Result) {},
		"events fail":                      violates(result.CodeOrderWithoutEvent),
		"phantoms fail":                    violates(result.CodeEventWithoutOrder),
		"acceptance fail":                  violates(result.CodeAcceptedWithoutOrder),
		"event-ids fail":                   violates(result.CodeChangedEventID),
		"events unknown":                   func(r *result.Result) { r.Requests.Pending = 1 },
		"events unknown, phantoms unknown": func(r *result.Result) { r.Publish = result.Publish{} },
		"events unknown, responses fail": func(r *result.Result) {
			r.Requests.OrdersFrom, r.Requests.Accepted, r.Requests.Unknown = result.OrdersFromResponses, 8, 1
		},
		"event-ids unknown":        func(r *result.Result) { r.Requests.ChangedEventIDs = nil },
		"event-ids not_applicable": func(r *result.Result) { r.Requests.Repeated = 0 },
		"loss unknown":             func(r *result.Result) { r.Requests.Delivered = 1 },
	} {
		none := new(int64)
		r := &result.Result{
			Messages: result.Messages{Offered: 9}, Publish: result.Publish{OrdersWithoutEvent: none, EventsWithoutOrder: none},
			Requests: &result.Requests{EndsAtQueue: true, Accepted: 9, Published: 9, Repeated: 1, AcceptedWithoutOrder: none, ChangedEventIDs: none},
		}
		change(r)
		var got []string
		for _, c := range CheckRun(r, &profile.Profile{Expect: profile.Expect{ConfirmedShortage: none}}) {
			if c.Status != result.CheckPass {
				got = append(got, c.Name+" "+string(c.Status))
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCheckRun_sourcesOfEffects(t *testing.T) {
	t.Parallel()
	mails := func(fewest, most int) []result.Effects {
		return []result.Effects{{Source: profile.SourceMail, Total: 90, Fewest: fewest, Most: most}}
	}
	for _, row := range []struct {
		service             result.UserService
		duplicates, effects string
	}{
		{result.UserService{Effects: mails(1, 1)}, "pass no second effect in the mails", "pass no effect is missing in the mails"},
		{result.UserService{Effects: mails(1, 2)}, "unknown a message had 1 to 2 effects", "unknown a message had 1 to 2 effects"},
		{result.UserService{Effects: mails(0, 1)}, "pass", "unknown a message had 0 to 1 effects"},
		{result.UserService{Commits: &result.Commits{Compared: true, Tables: []string{"a", "b"}}}, "pass no second effect in a, b", "pass no effect is missing in a, b"},
	} {
		r, p := serviceRun()
		r.Service, p.Service.Done = &row.service, profile.Done{}
		for name, want := range map[string]string{result.CheckDuplicates: row.duplicates, result.CheckEffects: row.effects} {
			if c := CheckRun(r, p).Named(name); !strings.HasPrefix(string(c.Status)+" "+c.Evidence, want) {
				t.Errorf("%+v, want %q", c, want)
			}
		}
	}
}
