package orders

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/result/resulttest"
)

// named makes the URL name the order's table.
func named(e *Evidence) { e.Profile.Request.URL = "http://localhost/orders" }

func swallowing(e *Evidence) { e.Swallowed = 1 }

const (
	undecided  = "5: 1 undecided"
	passes     = "0: 1 published"
	withoutRow = "4: 1 order without event, separate-commits"

	twoSteps    = "2xx orders ^orders+outbox e:a"
	statusLater = "2xx orders+outbox ^orders outbox e:a e:b"
	status      = "2xx lines+orders+outbox ^orders+outbox e:a e:b"
	charging    = "2xx lines+orders+outbox ^orders ^orders+outbox e:a e:b"
)

func TestJudge_laterCommitOwesAnEvent(t *testing.T) {
	t.Parallel()
	const first, history = "5xx lines+orders+outbox", "2xx orders+outbox history+outbox e:a e:b"
	check(t, map[string]row{
		"all of it":                   {statusLater, statusLater, passes, nil},
		"the change without its row":  {statusLater, "5xx orders+outbox ^orders e:a", withoutRow, named},
		"neither":                     {statusLater, "5xx orders+outbox e:a", passes, named},
		"an audit row with the event": {"2xx orders+outbox ^orders audit+outbox e:a e:b", "5xx orders+outbox ^orders e:a", withoutRow, nil},
		"a payment without its row":   {"2xx orders+outbox payments outbox e:a e:b", "5xx orders+outbox payments e:a", withoutRow, named},
		"more items than another":     {statusLater + "; 2xx orders+outbox+outbox ^orders outbox e:a e:b e:c", "5xx orders+outbox+outbox ^orders e:a e:b", withoutRow, nil},
		"in a batch":                  {"2xx orders+outbox ^orders outbox e:a,mention", "5xx orders+outbox ^orders e:a", withoutRow, nil},
		"one batch or two":            {"2xx orders+outbox ^orders+outbox e:a,mention; 2xx orders+outbox ^orders+outbox e:a e:b,billing", "2xx orders+outbox ^orders+outbox e:a", undecided + ", shop/invoice", nil},
		"published in another way":    {statusLater, "2xx orders+outbox ^orders e:a e:b", passes + ", no-event-id", func(e *Evidence) { e.NoID = true }},
		"each with its row":           {status, first + " e:a", passes, named},
		"the first event is lost":     {status, first, "4: 1 order without event, marked-before-confirm", named},
		"two events for each row":     {status + " e:c e:d", first + " e:a e:c", passes, named},
		"more items, each with a row": {status + "; 2xx lines+orders+outbox+outbox ^orders+outbox e:a e:b e:c", first + "+outbox e:a e:b", passes, named},
		"a payment with its row":      {"2xx orders+outbox payments+outbox e:a e:b", "5xx orders+outbox e:a", passes, named},
		"a history with its row":      {history, "5xx orders+outbox e:a", passes, nil},
		"a recorded failure":          {status, first + " ^orders e:a", passes, named},
		"the same with a 2xx":         {status, "2xx lines+orders+outbox ^orders e:a", undecided, named},
		"a 2xx for the first commit":  {status, "2xx lines+orders+outbox e:a", undecided, named},
		"the row before its change":   {"2xx orders+outbox outbox ^orders e:a e:b", "5xx orders+outbox outbox e:a e:b", undecided, nil},
		"a change that has no event":  {"2xx orders+outbox ^orders e:a", "5xx orders+outbox e:a", passes, nil},
	})
}

func TestJudge_draftOwesNoEvent(t *testing.T) {
	t.Parallel()
	const between, listed = "5xx lines+orders+outbox ^orders e:a", " listed"
	check(t, map[string]row{
		"a draft":                    {twoSteps, "5xx orders", undecided, named},
		"a cancelled one":            {twoSteps, "5xx orders ^orders", undecided, named},
		"before a payment":           {"2xx orders payments+outbox e:a", "5xx orders", undecided, named},
		"before a direct publish":    {"2xx orders ^orders e:a", "5xx orders", undecided, named},
		"some have an event at once": {status + "; 2xx lines+orders ^orders+outbox e:a", "5xx lines+orders", undecided, named},
		"the query leaves it out":    {twoSteps + listed, "5xx orders", "0: 1 not taken", named},
		"the query returns it":       {twoSteps + listed, "5xx orders listed", withoutRow, named},
		"it was accepted":            {twoSteps, "2xx orders", withoutRow, named},
		"it was confirmed":           {"2xx orders ^orders outbox e:a", "5xx orders ^orders", withoutRow, named},
		"between two events":         {charging, between, undecided, named},
		"there, and left out":        {charging + listed, between, passes, named},
		"there, and returned":        {charging + listed, between + listed, undecided, named},
	})
	for _, c := range []struct{ reference, run string }{{twoSteps, "5xx orders"}, {twoSteps + listed, "5xx orders listed"}, {charging, between}} {
		if _, res := judged(t, evidence(c.reference, c.run, named)); !strings.Contains(fmt.Sprint(res.Findings), "service.committed") {
			t.Errorf("%s: service.committed is not named: %v", c.run, res.Findings)
		}
	}
}

func TestJudge_relayMarksTheOrder(t *testing.T) {
	t.Parallel()
	const marked, lost = "2xx orders e:a >>^orders", "4: 1 order without event, "
	pending := func(e *Evidence) { e.Profile.Service.Pending = "select ref from orders where not published" }
	check(t, map[string]row{
		"not marked yet":        {marked, "5xx orders e:a", passes, pending},
		"no event":              {marked, "5xx orders", lost + "marked-before-confirm", pending},
		"without a query":       {marked, "5xx orders", lost + "event-only-in-memory", nil},
		"after a claim":         {"2xx orders ~orders e:a", "5xx orders", lost + "event-only-in-memory", nil},
		"a draft in that table": {"2xx orders ^orders e:a", "5xx orders", undecided, pending},
	})
}

func TestJudge_swallowedOutboxError(t *testing.T) {
	t.Parallel()
	const two, some = "2xx orders+outbox+outbox e:a e:b", whole + "; 2xx orders"
	check(t, map[string]row{
		"the only row":             {whole, "2xx orders", withoutRow, swallowing},
		"one of two":               {two, whole, withoutRow, swallowing},
		"fewer items":              {two, whole, passes, nil},
		"that of a later commit":   {status, "2xx lines+orders+outbox ^orders e:a", withoutRow, swallowing},
		"that of a confirmation":   {twoSteps, "2xx orders ^orders", withoutRow, swallowing},
		"the insert was repeated":  {two, two, passes, swallowing},
		"some have none":           {some, "2xx orders", undecided, swallowing},
		"some have fewer":          {whole + "; " + two, whole, undecided, swallowing},
		"the query tells":          {whole + " listed; 2xx orders", "2xx orders", "0: 1 needing no event", swallowing},
		"an outbox without a name": {"2xx orders+events e:a; 2xx orders", "2xx orders", undecided, swallowing},
	})
	if _, res := judged(t, evidence(whole, "2xx orders", swallowing)); resulttest.Diagnoses(res)[0].Fix != rollBack {
		t.Errorf("the fix is %q", resulttest.Diagnoses(res)[0].Fix)
	}
}

func TestLayout_hasSeveralRows(t *testing.T) {
	t.Parallel()
	if l := evidence(statusLater, "").LearnLayout(); !l.HasSeveralRows("outbox") || l.HasSeveralRows("orders") {
		t.Error("want several rows in the outbox, and one order")
	}
}

func TestLayout_eventTables(t *testing.T) {
	t.Parallel()
	for reference, want := range map[string]string{"2xx audit orders+outbox e:a": "outbox", "2xx orders+events e:a >>inbox": "events orders"} {
		if got := strings.Join(evidence(reference, "").LearnLayout().EventTables(), " "); got != want {
			t.Errorf("%s: got %q, want %q", reference, got, want)
		}
	}
}
