package sweep_test

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func lossUnchecked(r *result.Result, _ *result.Messages) { r.NotMeasured = []string{"messages.lost"} }

func TestGivingUp_ranksLast(t *testing.T) {
	t.Parallel()
	type messages = result.Messages
	for name, tt := range map[string]struct {
		run      *result.Result
		standing string
	}{
		"a parked message": {sweeptest.Parks(1), "gave up"},
		"an allowed loss":  {sweeptest.With(func(_ *result.Result, m *messages) { m.Lost = 1 }), "gave up"},
		"a missing effect": {sweeptest.With(func(_ *result.Result, m *messages) { m.MissingEffects = 1 }), "gave up"},
		"an expired one":   {sweeptest.With(func(_ *result.Result, m *messages) { m.Expired, m.ExpiredValid = 1, new(int64(1)) }), "gave up"},
		"on a busy machine": {sweeptest.With(func(r *result.Result, m *messages) {
			m.Lost, r.Verdict, r.Findings = 1, result.Invalid, []result.Finding{{Severity: result.Error, Code: "stolen-cpu"}}
		}), "gave up"},
		"in an older result": {sweeptest.With(func(_ *result.Result, m *messages) {
			m.Parked, m.ParkedValid, m.ParkedByReason = 3, nil, map[string]int64{"bad-json": 2, "attempts-exhausted": 1}
		}), "gave up"},
		"at the delivery limit": {sweeptest.With(func(_ *result.Result, m *messages) {
			m.Parked, m.ParkedValid, m.ParkedByReason = 1, new(int64(1)), map[string]int64{"delivery-limit": 1}
		}), "gave up"},
		"loss was not checked": {sweeptest.With(lossUnchecked), "loss unknown"},
		"invalid on purpose":   {sweeptest.With(func(_ *result.Result, m *messages) { m.Parked = 9 }), sweep.Finalist},
		"simulated poison": {sweeptest.With(func(r *result.Result, m *messages) {
			r.Profile = []byte(`{"workers": {"fail": {"dies": 0.1}}}`)
			m.Parked, m.ParkedValid, m.ParkedByReason = 3, new(int64(3)), map[string]int64{"forbidden-transition": 2, "delivery-limit": 1}
		}), sweep.Finalist},
	} {
		slow := func(ms float64) []*result.Result { return []*result.Result{sweeptest.Measured(100, ms, 9)} }
		runs := [][]*result.Result{{sweeptest.Parks(0), tt.run, sweeptest.Parks(0)}, slow(3000), slow(9000)} // a median would hide the one run
		r := sweep.NewReport("mine", []profile.Axis{sweeptest.Delay}, 3, []sweep.Cell{{0}, {1}, {2}}, runs, nil)
		want := []int{1, 2, 0}
		if tt.standing == sweep.Finalist {
			want = []int{0, 1, 2}
		}
		if got := r.Ranked(); !slices.Equal(got, want) || r.Standing(0) != tt.standing {
			t.Errorf("%s: order %v with %q, want %v with %q", name, got, r.Standing(0), want, tt.standing)
		}
	}
}

func TestGivingUp_everySetting(t *testing.T) {
	t.Parallel()
	r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, sweeptest.Parks(9), sweeptest.Parks(1), sweeptest.Parks(4))
	if got := doctest.Headline(t, r); !strings.HasPrefix(got, "NONE  every setting lost or parked valid messages") || !slices.Equal(r.Ranked(), []int{1, 2, 0}) {
		t.Errorf("%s; order %v", got, r.Ranked())
	}
	if r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, sweeptest.With(lossUnchecked), sweeptest.With(lossUnchecked), sweeptest.With(lossUnchecked)); r.Ineligible() > 0 || r.Rows[0].GivenUp != nil {
		t.Errorf("without any check of loss: %+v, want eligible cells without a count", r.Rows)
	}
	if r := sweeptest.Report([]profile.Axis{{Key: "load.rate", Values: []string{"1", "2"}}}, sweeptest.Parks(0), sweeptest.Parks(1)); r.Ineligible() > 0 {
		t.Errorf("with only conditions: %+v, want eligible cells", r.Rows)
	}
}

func TestGivingUp_inTheFinal(t *testing.T) {
	t.Parallel()
	s, dirs := sweeptest.SeriesOf(t, sweeptest.Delay, func(job sweep.Job) *result.Result {
		if strings.HasSuffix(job.Dir, "01-02/a/03") {
			return sweeptest.Parks(1)
		}
		return sweeptest.Measured(500, float64(20+10*job.Cell), 1)
	})
	r := must.Get(s.Go(t.Context()))(t)
	if got := doctest.Headline(t, r); got != "RECOMMENDED  Use RETRY_MS=3000, for 500 msg/s at a p99 latency of 30.0 ms" || r.Standing(0) != "gave up" || !slices.Contains(*dirs, "final/02-03/b/04") {
		t.Errorf("%s, with cell 1 %q, after %v; want a second final without cell 1", got, r.Standing(0), *dirs)
	}
}

// ofService returns a run of a user's service, in which spillway itself needed ownMiB.
func ofService(ownMiB int64, serviceMiB, cpuSeconds float64) *result.Result {
	return sweeptest.With(func(r *result.Result, _ *result.Messages) {
		r.Process.MaxRSSBytes = ownMiB << 20
		r.Service = &result.UserService{MemoryPeakBytes: new(serviceMiB * (1 << 20)), CPUSecondsPerMessage: &cpuSeconds}
	})
}

func TestObjectives_ofService(t *testing.T) {
	t.Parallel()
	for want, runs := range map[string][]*result.Result{
		"service memory":      {ofService(10, 90, 1), ofService(900, 20, 1), ofService(10, 90, 1)},
		"service CPU/message": {ofService(10, 20, 2), ofService(900, 20, 1), ofService(10, 20, 2)},
	} {
		r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, runs...)
		if c := r.Choice; c.Best != 1 || r.Objectives[c.By].Name != want {
			t.Errorf("cell %d wins by %s, want cell 2 by %s", c.Best+1, r.Objectives[c.By].Name, want)
		}
		if text, table := doctest.Text(t, r), golden.Rendered(t, report.SweepCSV, r); strings.Contains(text, "spillway's") || !strings.Contains(table, sweep.OwnMemory) {
			t.Errorf("spillway's memory must be only in the files:\n%s%s", text, table)
		}
	}
	older := sweeptest.With(func(r *result.Result, _ *result.Messages) { r.Service = &result.UserService{} })
	if r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, older, ofService(10, 20, 1), ofService(10, 20, 1)); r.Ineligible() > 0 {
		t.Errorf("a run without the service's figures: %q", doctest.Text(t, r))
	}
}

func TestObjectives_commitsNameSomeMessages(t *testing.T) {
	t.Parallel()
	run := func(applied, left float64) *result.Result {
		return sweeptest.With(func(r *result.Result, m *result.Messages) {
			lossUnchecked(r, m)
			m.Settled, r.Rates = 1, result.Rates{Offered: new(100.0), Applied: &applied, Settled: &left}
		})
	}
	r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, run(40, 40), run(10, 120), run(20, 60))
	if r.Choice.Best != 1 || r.Objectives[0].Path != sweep.Settled || *r.Rows[1].Medians[0] != 100 {
		t.Errorf("cell %d wins by %+v, want cell 2 with the offered rate settled", r.Choice.Best+1, r.Objectives[0])
	}
}

func TestObjectives_backlogDoesNotCapGoodput(t *testing.T) {
	t.Parallel()
	run := func(applied float64) *result.Result {
		return sweeptest.With(func(r *result.Result, _ *result.Messages) {
			r.Backlog, r.Rates = &result.Backlog{}, result.Rates{Offered: new(0.0), Applied: &applied}
		})
	}
	if r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, run(100), run(300), run(200)); r.Choice.Best != 1 || *r.Rows[1].Medians[0] != 300 {
		t.Errorf("cell %d wins, want cell 2 with 300 msg/s: %q", r.Choice.Best+1, doctest.Text(t, r))
	}
}
