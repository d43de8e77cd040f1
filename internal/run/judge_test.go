package run

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/userservice"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// runOf returns a run that has no servers.
func runOf(p *profile.Profile) *run {
	r := &run{servers: serversOf(&Options{Profile: p})}
	r.system, _ = newSystem(&r.Env)
	return r
}

func TestFindErrors(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spoil func(*run)
		code  string
	}{
		"a valid run":               {func(*run) {}, ""},
		"a run cut short":           {func(r *run) { r.OutOfTime = true }, "out-of-time"},
		"a server that died":        {func(r *run) { r.serverExits.list = []stack.Exit{{Service: "postgres", Err: errors.New("killed")}} }, "server-died"},
		"an unbalanced account":     {func(r *run) { r.Account.Applied = 1 }, "account"},
		"a place that was not read": {func(r *run) { r.Account.Unaudited = []string{"the queues"} }, "account"},
	} {
		r, f := &run{
			servers: serversOf(&Options{Profile: &profile.Profile{}}),
			Facts:   lifecycle.Facts{Account: account.Account{Offered: 200, Confirmed: 200, Applied: 200, Publishes: 200}, Expect: &profile.Expect{}},
		}, &validate.Findings{}
		tt.spoil(r)
		r.findErrors(f)
		if found := f.All(); (len(found) > 0) != (tt.code != "") || (len(found) > 0 && found[0].Code != tt.code) {
			t.Errorf("%s: found %v, want %q", name, found, tt.code)
		}
	}
}

// small is a broker that may emulate another.
type small struct{ admin.Broker }

// Emulates implements admin.Emulator.
func (small) Emulates(product string) string {
	return map[string]string{"small": "large"}[product]
}

func TestWarnStandIn(t *testing.T) {
	t.Parallel()
	for product, want := range map[string]string{"small": "small stood in for large: all rates and latencies are those of small", "large": ""} {
		r, f := &run{servers: servers{Env: sut.Env{Broker: small{}, Product: product}}}, &validate.Findings{}
		r.warnEmulator(f)
		said := ""
		for _, found := range f.All() {
			said += found.Message()
		}
		if !strings.HasPrefix(said, want) || (said == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", product, said, want)
		}
	}
}

func TestWarnBehind(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		offered, applied, parked int64
		waiting                  int
		over                     time.Duration
		want                     string
	}{
		"half of it was left for later":                    {1800, 965, 5, 0, 10 * time.Second, "180 msg/s were offered, but only 97 msg/s were processed during the load, which left a backlog of 830 messages"},
		"what was parked is done with":                     {1800, 900, 890, 0, 10 * time.Second, ""},
		"what waits in a retry tier is not behind":         {1800, 900, 0, 890, 10 * time.Second, ""},
		"the last messages of a short load are under way":  {250, 200, 0, 0, time.Second, ""},
		"a tenth of a long load may be late":               {72000, 66000, 0, 0, time.Minute, ""},
		"nothing was offered, and nothing is behind there": {0, 0, 0, 0, time.Second, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &profile.Profile{}
			r, f := runOf(p), &validate.Findings{}
			end := ledger.Counts{Offered: 100 + tt.offered, Confirmed: 100 + tt.offered, Applied: 100 + tt.applied - 1, Parked: tt.parked}
			end.Handled[event.Ignored] = 1
			r.measured.set(&r.measured.start, reading{taken: true, at: time.Second, counts: ledger.Counts{Offered: 100, Confirmed: 100, Applied: 100}})
			r.measured.set(&r.measured.end, reading{taken: true, at: time.Second + tt.over, counts: end, inRetry: tt.waiting})
			r.warnBehind(&result.Result{}, f)
			said := ""
			for _, found := range f.All() {
				said += found.Message()
			}
			if !strings.HasPrefix(said, tt.want) || (said == "") != (tt.want == "") {
				t.Errorf("got %q, want %q", said, tt.want)
			}
			p.Service.Queue, r.system = "unchecked", userservice.New(&r.Env)
			before := len(f.All())
			if r.warnBehind(&result.Result{}, f); len(f.All()) > before {
				t.Error("got a warning for a service whose effects are not checked")
			}
		})
	}
}

func TestWarnBehind_countsEachConfirmedMessageOnce(t *testing.T) {
	t.Parallel()
	r := runOf(&profile.Profile{})
	r.measured.set(&r.measured.start, reading{taken: true, counts: ledger.Counts{Offered: 500, Confirmed: 500, Applied: 500}})
	r.measured.set(&r.measured.end, reading{taken: true, at: 10 * time.Second, counts: ledger.Counts{Offered: 1500, Confirmed: 1500, Repeated: 400, Applied: 1100}})
	res := &result.Result{}
	r.warnBehind(res, &validate.Findings{})
	if got := res.Signals.FellBehind; got != result.BehindProducer {
		t.Errorf("600 of 1,000 messages were confirmed and applied: %q fell behind, want the producer", got)
	}
}

func TestWarnBehind_ignoresMessagesInProgress(t *testing.T) {
	t.Parallel()
	const waits = "of a mean 20.0 s, messages spent 60 % ready in the queue and 40 % in the handler"
	for name, tt := range map[string]struct {
		change  func(*profile.Profile, *result.Result)
		applied int64 // of 1000, in 20 s
		want    string
	}{
		"504 handlers of 8 s hold 400 messages": {func(*profile.Profile, *result.Result) {}, 600, ""},
		"so does a user's service": {func(p *profile.Profile, r *result.Result) {
			p.Service = profile.UserService{Queue: "work", Done: profile.Done{SQL: "select"}}
			r.Latency.Service = &result.Latency{Min: 8}
		}, 600, ""},
		"and a broker that is 8 s away": {func(p *profile.Profile, r *result.Result) {
			p.Workers.Service.Mean, r.Stages.Handler, r.Latency.Confirm = 0, nil, &result.Latency{Min: 8}
		}, 600, ""},
		"200 handlers hold only 200":        {func(p *profile.Profile, _ *result.Result) { p.Workers.Concurrency = 25 }, 400, waits},
		"200 slots of a service as well":    {func(p *profile.Profile, _ *result.Result) { p.Workers.Service.Slots = 200 }, 400, waits},
		"a warm-up has filled the handlers": {func(p *profile.Profile, _ *result.Result) { p.Load.Warmup = 8 * time.Second }, 600, waits},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &profile.Profile{Workers: profile.Workers{Count: 8, Concurrency: 63, Service: profile.ServiceTime{Mean: 8 * time.Second}}}
			res := &result.Result{Stages: &result.Stages{Total: new(20.0), Ready: new(12.0), Handler: new(8.0)}}
			tt.change(p, res)
			r, f := runOf(p), &validate.Findings{}
			r.measured.set(&r.measured.start, reading{taken: true})
			r.measured.set(&r.measured.end, reading{taken: true, at: 20 * time.Second, counts: ledger.Counts{Offered: 1000, Confirmed: 1000, Applied: tt.applied}})
			r.warnBehind(res, f)
			res.Findings = f.All()
			if said, warned := res.FindingMessage(result.CodeFellBehind); warned != (tt.want != "") || !strings.HasSuffix(said, tt.want) {
				t.Errorf("warning %q, want one that ends with %q", said, tt.want)
			}
		})
	}
}

func TestRedriveReport_invalidUnlessInterrupted(t *testing.T) {
	t.Parallel()
	p := &redriveReport{moved: result.Redrive{Parked: 9, Moved: 4}, err: errors.New("too many came back")}
	for interrupted, want := range map[bool]int{false: 1, true: 0} {
		res, f := &result.Result{}, &validate.Findings{}
		p.Report(&lifecycle.Facts{Interrupted: interrupted}, res, f)
		if found := f.All(); len(found) != want || res.Redrive == nil || res.Redrive.Moved != 4 {
			t.Errorf("interrupted %v: findings %v, redrive %+v", interrupted, found, res.Redrive)
		}
	}
}

func TestWarnBehind_ignoresDiscardedMessages(t *testing.T) {
	t.Parallel()
	r, f := runOf(&profile.Profile{}), &validate.Findings{}
	r.measured.set(&r.measured.start, reading{taken: true})
	r.measured.set(&r.measured.end, reading{taken: true, at: 10 * time.Second, counts: ledger.Counts{Offered: 1000, Confirmed: 1000}})
	r.History = lifecycle.NewHistory()
	for range 1000 {
		r.History.Dropped(time.Second, time.Second)
	}
	if r.warnBehind(&result.Result{}, f); len(f.All()) > 0 {
		t.Errorf("findings %v, want none", f.All())
	}
}
