package traffic

import (
	"errors"
	"slices"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/loadgen/publish"
)

func TestReport_generatorLagged(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spoil func(*Load)
		code  string
	}{
		"nothing is late":                 {func(*Load) {}, ""},
		"a generator that always lags":    {func(r *Load) { many(r.lag, 400, 20*time.Millisecond) }, "generator-lagged"},
		"a generator that lagged once":    {func(r *Load) { many(r.lag, 10, time.Second) }, "generator-lagged"},
		"a generator often stopped":       {func(r *Load) { stalled(r.lag, 250*time.Millisecond) }, "generator-lagged"},
		"one late arrival of many is not": {func(r *Load) { many(r.lag, 1, time.Second) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := punctual()
			tt.spoil(r)
			wantMachineFinding(t, r, tt.code)
		})
	}
}

func TestReport_publisherSlow(t *testing.T) {
	t.Parallel()
	r := punctual()
	p := publish.New(publish.Config{Base: r.cfg.Base, Window: 1, Observer: event.NopLoad{}, Factory: &publish.Factory{}})
	r.publishers = append(r.publishers, p)
	for slow, code := range []string{2: "", 3: "publisher-slow"} {
		for p.Slow() < int64(slow) { // it never runs, so its backlog fills and it sheds with nothing in flight
			p.Offer(publish.Arrival{})
		}
		wantMachineFinding(t, r, code)
	}
}

// punctual is a load of 200 messages on time.
func punctual() *Load {
	r := &Load{cfg: Config{Profile: &profile.Profile{}, Base: event.NewClock()}, lag: latency.NewRecorder("pacer_lag")}
	many(r.lag, 200, time.Millisecond)
	return r
}

// wantMachineFinding checks that a load of 200 messages has exactly the given finding, or none for
// "".
func wantMachineFinding(t *testing.T, r *Load, code string) {
	t.Helper()
	f := &validate.Findings{BusyMachine: true}
	r.Report(&lifecycle.Facts{Account: account.Account{Offered: 200}}, &result.Result{}, f)
	found := f.All()
	if len(found) > 0 != (code != "") || (len(found) > 0 && (found[0].Code != code || found[0].Severity != result.Warning || !found[0].IsHostIssue())) {
		t.Errorf("found %v, want %q", found, code)
	}
}

// stalled records the lags of a process that stalls for part of each second, for ten seconds at
// 1,000/s.
func stalled(lag *latency.Recorder, d time.Duration) {
	for range 10 {
		for due := range 1000 {
			lag.Record(max(0, d-time.Duration(due)*time.Millisecond))
		}
	}
}

func many(r *latency.Recorder, n int, d time.Duration) {
	for range n {
		r.Record(d)
	}
}

func TestPeak(t *testing.T) {
	t.Parallel()
	var h peak
	for _, n := range []int64{1, 1, -1, 1, 1, -1, -1, -1, 1} {
		h.add(n)
	}
	if now, most := h.current.Load(), h.highest.Load(); now != 1 || most != 3 {
		t.Errorf("%d now, %d at most; want 1 and 3", now, most)
	}
}

func TestSentPerSecond(t *testing.T) {
	t.Parallel()
	p := newSentPerSecond(1500*time.Millisecond, 3500*time.Millisecond)
	for _, ms := range []int{1499, 1500, 2499, 2500, 4499, 4500, 9000} { // the final half second is not counted
		p.Sent(event.Sent{At: time.Duration(ms) * time.Millisecond})
	}
	p.Sent(event.Sent{At: 1600 * time.Millisecond, Republish: true})
	if got, want := p.until(5*time.Second), []int64{2, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("sent in each second %v, want %v", got, want)
	}
	if got := p.until(3 * time.Second); !slices.Equal(got, []int64{2}) {
		t.Errorf("of a load cut short in its second second %v, want the first alone", got)
	}
	if got := p.until(time.Second); len(got) != 0 {
		t.Errorf("of a load that never began %v", got)
	}
}

func TestRejectedOrders_warn(t *testing.T) {
	t.Parallel()
	f := &validate.Findings{}
	var u rejectedOrders
	u.warn(f, 2400)
	if found := f.All(); len(found) != 0 {
		t.Errorf("found %+v where nothing was refused", found)
	}
	u.add(17, errors.New("ERROR: new row violates check constraint"))
	u.add(18, errors.New("ERROR: another"))
	u.warn(f, 2400)
	const want = "the database rejected 2 of 2400 orders, and the others were written; the error for message 17 was: ERROR: new row violates check constraint"
	if found := f.All(); len(found) != 1 || found[0].Message() != want {
		t.Errorf("found %+v, want %q", found, want)
	}
}
