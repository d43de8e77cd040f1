package orders

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/result/resulttest"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

const ms = time.Millisecond

var toQueue, billing = &Route{"shop/order", true}, &Route{"shop/invoice", false}

// request builds a request from words:
//
//	2xx 409 4xx 5xx unsent  its response
//	/page#id                where that redirects to
//	a+b+b                   a transaction before the response, which inserts a row into a and two into b
//	>a, >>a                 one between response and publish, and one after the delivery
//	~a                      an update before the publish
//	^a+b                    a transaction before the response, which updates a and inserts into b
//	e:ID                    an event that has arrived; see event
func request(text string) Request {
	r := Request{Responded: 10 * ms}
	flags := map[string]*bool{"listed": &r.Listed, "pending": &r.Pending, "overtaken": &r.Overtaken, "resent": &r.Resent, "keyless": &r.Keyless, "found": &r.Found}
	for word := range strings.FieldsSeq(text) {
		if page, _, _ := strings.Cut(word, "#"); word[0] == '/' {
			r.Class, r.Redirect = Accepted, Redirect{crc32.ChecksumIEEE([]byte(word)), crc32.ChecksumIEEE([]byte(page))}
			continue
		}
		if class, ok := map[string]Class{"2xx": Accepted, "409": Refused, "4xx": Rejected, "5xx": Unknown, "unsent": Unsent}[word]; ok {
			r.Class = class
		} else if flag := flags[word]; flag != nil {
			*flag = true
		} else if text, ok := strings.CutPrefix(word, "e:"); ok {
			e := event(text)
			if r.Events, r.PublishedAt = append(r.Events, e), 20*ms; e.Arrived {
				r.DeliveredAt = 30 * ms
			}
		} else {
			r.Commits = append(r.Commits, commit(word))
		}
	}
	return r
}

func commit(word string) Commit {
	c := Commit{Transaction: &Transaction{Inserts: map[string]int{}}, Times: 1}
	c.At = map[int]time.Duration{0: 5 * ms, 1: 15 * ms, 2: 40 * ms}[strings.Count(word, ">")+strings.Count(word, "~")]
	for table := range strings.SplitSeq(strings.Trim(word, ">~"), "+") {
		table, isUpdate := strings.CutPrefix(table, "^")
		if c.Tables = append(c.Tables, table); word[0] != '~' && !isUpdate {
			c.Inserts[table]++
		}
	}
	c.Tables = slices.Compact(c.Tables)
	c.Shape = fmt.Sprint(c.Tables, len(c.Inserts))
	return c
}

// event reads an id, and options after commas.
func event(text string) Event {
	options := strings.Split(text, ",")
	id := crc32.ChecksumIEEE([]byte(options[0]))
	e := Event{Route: toQueue, ID: id, Body: id, Publishes: 1, State: Confirmed, Arrived: true, Early: true}
	for _, option := range options[1:] {
		if state, ok := map[string]PublishState{"nacked": Nacked, "returned": Returned, "unconfirmed": Unconfirmed, "unsafe": WithoutConfirms, "dropped": Confirmed}[option]; ok {
			e.State, e.Arrived = state, false
		}
		switch option {
		case "billing":
			e.Route, e.Arrived = billing, false
		case "late":
			e.Early = false
		case "edited":
			e.Body++
		case "thrice":
			e.Publishes, e.Refusals = 3, 2
		case "mention":
			e.Mention = true
		case "foreign":
			e.Foreign = true
		case "transient":
			e.Transient = true
		}
	}
	return e
}

func requests(texts string) (all []Request) {
	for text := range strings.SplitSeq(texts, ";") {
		all = append(all, request(text))
		all[len(all)-1].Due = time.Duration(len(all)) * time.Second
	}
	return all
}

// evidence returns that of a drill with a reference, or for "" of a run without faults.
func evidence(reference, run string, changes ...func(*Evidence)) *Evidence {
	all := requests(run)
	e := &Evidence{Profile: &profile.Profile{}, HasQuery: strings.Contains(reference+run, "listed"), HasCommits: true, SawAll: true, Waited: time.Minute, Silent: time.Minute}
	e.Requests = func(yield func(int64, *Request) bool) {
		for seq := 0; seq < len(all) && yield(int64(seq), &all[seq]); {
			seq++
		}
	}
	if reference != "" {
		e.Reference, e.Profile.Faults = &Reference{Requests: requests(reference)}, []profile.Fault{{Kind: profile.FaultReset}}
	}
	for _, change := range changes {
		change(e)
	}
	return e
}

// judged returns the exit code, the counts that are not 0, and the codes of the diagnoses.
func judged(t *testing.T, e *Evidence) (string, *result.Result) {
	t.Helper()
	res, f := &result.Result{Drain: &result.Drain{}}, &validate.Findings{}
	Judge(e, account.NewTruth(100)).Report(res, f)
	f.Decide(res, false)
	q, words := res.Requests, []string{}
	for _, c := range append(describe.RequestCounts(res), describe.RequestCount{Name: "attempts", Count: new(int64(q.FailedAttempts))}) {
		if result.OrZero(c.Count) > 0 {
			words = append(words, fmt.Sprint(*c.Count, " ", c.Name))
		}
	}
	for _, d := range resulttest.Diagnoses(res) {
		if words = append(words, d.Code); d.What == "" || d.Why == "" || d.Fix == "" {
			t.Errorf("incomplete diagnosis %+v", d)
		}
	}
	return fmt.Sprint(res.Run.ExitCode, ": ", strings.Join(append(words, q.UncheckedRoutes...), ", ")), res
}

func fault(kind string) func(*Evidence) {
	return func(e *Evidence) { e.Profile.Faults = []profile.Fault{{Kind: kind}} }
}

type row struct {
	reference, run, want string
	change               func(*Evidence)
}

func check(t *testing.T, rows map[string]row) {
	t.Helper()
	for name, row := range rows {
		e := evidence(row.reference, row.run)
		if row.change != nil {
			row.change(e)
		}
		got, res := judged(t, e)
		if got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
		if strings.Contains(row.reference+row.run, "outbox") && strings.Contains(fmt.Sprint(res.Findings), "an outbox in the transaction") {
			t.Errorf("%s: a service with an outbox is told to get one: %v", name, res.Findings)
		}
	}
}

const whole, direct = "2xx orders+outbox e:a ~outbox", "2xx orders e:a"

func TestJudge_retriedJob(t *testing.T) {
	t.Parallel()
	const once, twice, started = "2xx outbox orders e:a", "2xx outbox outbox orders e:a e:b", "2xx outbox orders+outbox e:a e:b"
	check(t, map[string]row{
		"a second outbox row":       {once, twice, "5: 1 undecided", nil},
		"two are usual":             {twice, twice, "0: 1 published", nil},
		"the client has sent two":   {once, twice + " orders resent", "0: 1 published", nil},
		"an event for each attempt": {started, started + " outbox e:c", "0: 1 published", nil},
	})
	if _, res := judged(t, evidence(once, twice)); res.Publish.EventsWithoutOrder != nil {
		t.Errorf("events_without_order is %d, want null", *res.Publish.EventsWithoutOrder)
	}
}

func TestJudge_redirects(t *testing.T) {
	t.Parallel()
	const thanks, hidden = "/thanks orders e:a", "4: 1 accepted without order, accepted-without-commit"
	check(t, map[string]row{
		"the page of a success":    {thanks, "/thanks", hidden, nil},
		"the same with an id":      {"/order#1 orders e:a; /order#2 orders e:a", "/order#0", hidden, nil},
		"a number that is no id":   {"/step#3 orders e:a; /step#3 orders e:a", "/step#2", undecided, nil},
		"another page":             {thanks, "/cart", undecided, nil},
		"the form again":           {thanks, "2xx", undecided, nil},
		"only failures redirect":   {direct, "/cart", undecided, nil},
		"an order nevertheless":    {thanks, "/cart orders e:a", "0: 1 published", nil},
		"it excuses no lost event": {thanks, "/cart orders", "4: 1 order without event, event-only-in-memory", nil},
		"it excuses no phantom":    {thanks, "/cart e:a", "4: 1 event without order, published-before-commit", nil},
		"only bookkeeping":         {"/thanks calls orders+outbox e:a", "/cart calls", undecided, nil},
		"no commits were read":     {thanks, "/cart", undecided, func(e *Evidence) { e.HasCommits = false }},
		"no faults":                {"", thanks + "; /cart", "5: 1 published, 1 undecided", nil},
		"no reference":             {"5xx", "/thanks", undecided, func(e *Evidence) { e.HasQuery = true }},
	})
	if _, res := judged(t, evidence(thanks, "/cart")); res.Requests.AcceptedWithoutOrder != nil {
		t.Errorf("accepted_without_order is %d, want null", *res.Requests.AcceptedWithoutOrder)
	}
}

func TestJudge_transactions(t *testing.T) {
	t.Parallel()
	const split, unclear = "2xx orders outbox e:a", "2xx calls orders+outbox e:a"
	check(t, map[string]row{
		"all or nothing":           {whole, whole + "; 5xx; 4xx; unsent; 5xx orders+outbox e:a", "0: 2 published, 3 not taken", nil},
		"only the order":           {split, "5xx orders", "4: 1 order without event, separate-commits", nil},
		"only the outbox row":      {split, "5xx outbox e:a", "4: 1 event without order, separate-commits", nil},
		"its event has only a key": {split, "5xx outbox keyless", "4: 1 not taken, 1 event without order, separate-commits", func(e *Evidence) { e.Strays.Events = 1 }},
		"a swallowed error":        {whole, "2xx orders", "4: 1 order without event, separate-commits", nil},
		"a publish first":          {direct, "5xx e:a", "4: 1 event without order, published-before-commit", nil},
		"a false 2xx":              {whole, "2xx", "4: 1 accepted without order, accepted-without-commit", nil},
		"only an audit row":        {"2xx audit orders+outbox e:a", "5xx audit", "0: 1 not taken", nil},
		"an audit row with it":     {"2xx orders audit+outbox e:a", "5xx orders", "4: 1 order without event, separate-commits", nil},
		"a consumer's commit":      {whole + " >>inbox", whole, "0: 1 published", nil},
		"an unclear table":         {unclear, "5xx calls", "5: 1 undecided", nil},
		"it is ignored":            {unclear, "5xx calls", "0: 1 not taken", func(e *Evidence) { e.Profile.Service.Writes.Ignore = []string{"calls"} }},
		"it is the effect":         {unclear, "5xx calls", "4: 1 order without event, separate-commits", func(e *Evidence) { e.Profile.Service.Writes.Effects = []string{"calls"} }},
		"the URL tells":            {unclear, "5xx calls", "0: 1 not taken", func(e *Evidence) { e.Profile.Request.URL = "http://localhost/api/order/?x=1" }},
		"the URL names the outbox": {"2xx orders events e:a", "5xx orders", "5: 1 undecided", func(e *Evidence) {
			e.Profile.Request.URL, e.Profile.Service.Pending = "http://localhost/events", "select ref from events"
		}},
		"only an event, by design": {"", whole + "; 2xx outbox e:a; 409 e:a", "0: 3 published", nil},
		"a dropped job":            {"2xx jobs >orders+outbox e:a", "2xx jobs", "4: 1 order without event, separate-commits", nil},
		"a late order":             {"2xx >orders+outbox e:a", "2xx", "5: 1 pending", func(e *Evidence) { e.Cut = true }},
		"no commits were read":     {direct, "5xx e:a; 5xx found; 5xx", "0: 2 published, 1 not taken", func(e *Evidence) { e.HasCommits = false }},
		"no database was read":     {direct, direct, "5: 1 not audited", func(e *Evidence) { e.Unread = true }},
		"traffic was missed":       {direct, "2xx orders", "5: 1 not audited", func(e *Evidence) { e.SawAll = false }},
	})
}

func TestJudge_events(t *testing.T) {
	t.Parallel()
	const some, two = whole + "; 2xx orders", "2xx orders+outbox e:a e:b"
	check(t, map[string]row{
		"one of two":               {two, whole, "4: 1 order without event, event-only-in-memory", nil},
		"a copy is not the other":  {two, whole + " e:a,edited", "4: 1 order without event, event-only-in-memory", nil},
		"two under one id":         {whole + " e:a,edited", whole, "4: 1 order without event, event-only-in-memory", nil},
		"another route":            {whole + " e:b,billing", whole + " e:b,billing; " + whole, "4: 1 published, 1 order without event, event-only-in-memory, shop/invoice", nil},
		"perhaps a consumer's":     {whole + " e:b,billing,late", whole, "0: 1 published, shop/invoice", nil},
		"one that names nothing":   {whole, whole, "0: 1 published, shop/paid", func(e *Evidence) { e.UnnamedRoutes = []string{"shop/paid"} }},
		"a consumer's retry":       {whole + " e:b,foreign", whole, "0: 1 published", nil},
		"some have none":           {"", some, "0: 1 published, 1 needing no event", nil},
		"but this one had a row":   {some, "2xx orders; 2xx orders+outbox", "4: 1 order without event, 1 needing no event, marked-before-confirm", nil},
		"a part, or another kind":  {"2xx orders outbox e:a; 2xx orders", "5xx orders", "5: 1 undecided", nil},
		"direct, for some":         {"", direct + "; 2xx orders", "5: 1 published, 1 undecided", nil},
		"the query tells":          {"", direct + " listed; 2xx orders", "0: 1 published, 1 needing no event", nil},
		"the query promises one":   {"", direct + " listed; 2xx orders listed", "4: 1 published, 1 order without event", nil},
		"one or two":               {"", direct + "; " + direct + " e:b", "0: 2 published", nil},
		"one or two, in a fault":   {direct + "; " + direct + " e:b", direct, "5: 1 undecided", nil},
		"a row without its event":  {"", whole + "; 2xx orders+outbox", "4: 1 published, 1 order without event", nil},
		"none at all":              {"", "2xx orders", "4: 1 order without event", nil},
		"more rows than ever":      {whole, "2xx orders+outbox+outbox e:a", "4: 1 order without event, marked-before-confirm", nil},
		"a stored refusal":         {direct + "; 409 orders", "409 orders; 409", "0: 1 not taken, 1 needing no event", nil},
		"a batch":                  {"2xx orders+outbox+outbox e:a e:b", "2xx orders+outbox+outbox e:a,mention", "0: 1 published", nil},
		"a batch in the reference": {"", "2xx orders+outbox e:a,mention; " + whole, "0: 2 published", nil},
		"a mention is no event":    {whole + " e:b,mention", "2xx orders+outbox e:b,mention", "4: 1 order without event, marked-before-confirm", nil},
		"the relay has died":       {"", whole + " pending", "5: 1 pending, no-reconnect", func(e *Evidence) { e.PendingClears = true }},
		"before the fault": {"", two + "; " + two + "; " + whole, "4: 2 published, 1 order without event, event-only-in-memory", func(e *Evidence) {
			e.Profile.Faults = []profile.Fault{{Kind: profile.FaultReset, From: time.Second}}
		}},
	})
}

func TestJudge_copiesAndKeys(t *testing.T) {
	t.Parallel()
	idempotent := func(e *Evidence) { e.Profile.Request.Idempotent = true }
	strays := func(s Strays) func(*Evidence) { return func(e *Evidence) { e.Strays = s } }
	check(t, map[string]row{
		"the same id again":     {whole, "2xx orders+outbox e:a,thrice", "0: 1 published, 2 attempts", nil},
		"attempts in the table": {whole, whole + " ~outbox ~outbox ~outbox", "0: 1 published, 3 attempts", nil},
		"a new id":              {whole, whole + " e:b", "4: 1 published, 1 changed event id, id-changes-on-retry", nil},
		"no id":                 {whole, whole + " e:b", "0: 1 published, no-event-id", func(e *Evidence) { e.NoID = true }},
		"a second order":        {whole, whole + " orders+outbox e:b resent", "4: 1 published, 1 taken twice", idempotent},
		"one order":             {whole, whole + " resent", "0: 1 published", idempotent},
		"a claim without order": {"2xx idempotency orders+outbox e:a", "2xx idempotency resent", "4: 1 accepted without order, accepted-without-commit", nil},
		"a stray event":         {direct, direct, "4: 1 published, 2 event without order, published-before-commit", strays(Strays{Events: 2})},
		"it may be this one's":  {direct, "5xx orders keyless", "5: 1 undecided", strays(Strays{Events: 1})},
		"a stray order":         {direct + " listed", "5xx", "4: 1 order without event, event-only-in-memory", strays(Strays{Orders: 1})},
		"a pending one":         {direct + " listed", "5xx", "5: 1 pending", strays(Strays{PendingOrders: 1})},
		"a whole one":           {direct + " listed", "5xx; 5xx", "0: 1 published, 1 not taken", strays(Strays{Published: 1})},
	})
}

func TestJudge_causeOfLostEvent(t *testing.T) {
	t.Parallel()
	const lost = "4: 1 order without event, "
	risky := func(kind string, risks Risks) func(*Evidence) {
		return func(e *Evidence) { fault(kind)(e); e.Risks = risks }
	}
	check(t, map[string]row{
		"memory":      {direct, "2xx orders", lost + "event-only-in-memory", nil},
		"cursor":      {whole, "2xx orders+outbox overtaken", lost + "late-commit-skipped", fault(profile.FaultCommitDelay)},
		"no evidence": {whole, "2xx orders+outbox", "4: 1 order without event", fault(profile.FaultCommitDelay)},
		"no confirms": {direct, "2xx orders e:a,unsafe", lost + "no-confirms", risky(profile.FaultReset, Risks{NoConfirms: true})},
		"unconfirmed": {direct, "2xx orders e:a,unconfirmed", lost + "unconfirmed-not-repeated", nil},
		"marked":      {whole, "2xx orders+outbox ~outbox e:a,unconfirmed", lost + "marked-before-confirm", nil},
		"gave up":     {whole, "2xx orders+outbox ~outbox ~outbox", lost + "attempts-used-up", nil},
		"nacked":      {whole, "2xx orders+outbox e:a,nacked", lost + "nack-ignored", nil},
		"returned":    {whole, "2xx orders+outbox e:a,returned", lost + "return-ignored", nil},
		"unroutable":  {whole, "2xx orders+outbox e:a,dropped", lost + "not-mandatory", risky(profile.FaultBindingRemoved, Risks{NotMandatory: true})},
		"transient":   {whole, "2xx orders+outbox e:a,dropped,transient", lost + "transient", fault(profile.FaultBrokerRestart)},
		"vanished":    {whole, "2xx orders+outbox e:a,dropped", "4: 1 order without event", fault(profile.FaultBrokerRestart)},
	})
}

func TestJudge_stuckRelay(t *testing.T) {
	t.Parallel()
	const stuck, later = "2xx orders+outbox pending", "; " + whole
	timeout := func(d time.Duration) func(*Evidence) {
		return func(e *Evidence) { e.Profile.Service.PendingTimeout = d }
	}
	check(t, map[string]row{
		"silent":           {whole, stuck, "5: 1 pending, no-reconnect", nil},
		"publishing":       {whole, stuck, "5: 1 pending", func(e *Evidence) { e.Silent = 0 }},
		"a claim":          {whole, stuck + " ~outbox" + later, "5: 1 published, 1 pending, stale-claim", nil},
		"attempts":         {whole, stuck + " ~outbox ~outbox" + later, "5: 1 published, 1 pending, attempts-used-up", nil},
		"a cursor":         {whole, stuck + later, "5: 1 published, 1 pending, late-commit-skipped", nil},
		"past a nack":      {whole, stuck + " e:a,nacked" + later, "5: 1 published, 1 pending, nack-ignored", nil},
		"beyond its limit": {whole, stuck, "4: 1 order without event, no-reconnect", timeout(time.Second)},
		"within its limit": {whole, stuck, "5: 1 pending, no-reconnect", timeout(time.Hour)},
		"a backlog":        {"", stuck, "0: 1 pending", func(e *Evidence) { e.Cut = true }},
		"too large a one":  {"", stuck, "3: 1 pending", func(e *Evidence) { e.Cut, e.Profile.Expect.Queued = true, new(int64) }},
	})
}

func TestModel_waitFor(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		reference, request, pending string
		want                        Wait
	}{
		{whole, whole, "", Done},
		{whole + " e:b", whole, "", UntilDeadline},
		{whole, "2xx orders+outbox", "select", WhileBusy},
		{whole, "2xx orders+outbox pending", "select", UntilDeadline},
		{whole, whole + " pending", "select", WhileBusy},
		{whole + "; 2xx orders", "2xx orders", "", Done},
		{whole, "2xx", "", Done},
		{"2xx >orders+outbox e:a", "2xx", "select", UntilDeadline},
		{"2xx calls orders e:a", "5xx calls", "", WhileBusy},
	} {
		m := Learn(evidence(row.reference, row.request, func(e *Evidence) { e.Profile.Service.Pending = row.pending }))
		if got := m.WaitFor(new(request(row.request))); got != row.want {
			t.Errorf("%+v: %d", row, got)
		}
	}
}

func TestLayout_targets(t *testing.T) {
	t.Parallel()
	for reference, want := range map[string]string{
		whole:                                    "orders",
		"2xx audit orders outbox e:a":            "orders outbox",
		"2xx jobs >orders+outbox e:a":            "jobs orders",
		"2xx orders+outbox e:a >>inbox+orders":   "outbox",
		"2xx orders+outbox e:a; 2xx orders; 5xx": "orders",
	} {
		if got := strings.Join(evidence(reference, "").LearnLayout().Targets(), " "); got != want {
			t.Errorf("%s: got %q, want %q", reference, got, want)
		}
	}
}
