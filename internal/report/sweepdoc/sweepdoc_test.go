package sweepdoc_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/doctest"
	"spillway/internal/report/document"
	"spillway/internal/report/sweepdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestReportsForPeopleAndPrograms(t *testing.T) {
	t.Parallel()
	prefetch := profile.Axis{Key: "workers.prefetch", Values: []string{"16", "64", "256"}}
	concurrency := profile.Axis{Key: "workers.concurrency", Values: []string{"1", "8"}}
	r := sweeptest.Report([]profile.Axis{prefetch, concurrency},
		sweeptest.Measured(90, 4000, 1), sweeptest.Fails(result.Fail, 4, "2 messages were lost"), sweeptest.Measured(480, 700, 1), sweeptest.Measured(500, 21, 1), sweeptest.Fails(result.Invalid, 5, "the \x1b[2Jgenerator lagged"), sweeptest.Measured(500, 30, 1))
	sweeptest.Final(t, r, 1.4, 1.5, 1.3, 1.6, 1.4, 1.5)
	golden.Equal(t, "recommended.txt", doctest.Text(t, r))
	sweepdoc.WriteNotes(r)
	golden.Equal(t, "recommended.json", golden.Written(t, r.JSON))
	golden.Equal(t, "recommended.csv", golden.Rendered(t, report.SweepCSV, r))
	r.Choice.Capacities = []sweep.Capacity{{Cell: 3, PerSecond: new(900.0), Rate: new(500.0)}, {Cell: 5, PerSecond: new(1500.0), AtLeast: true, Rate: new(500.0)}}
	sweeptest.Final(t, r, 1.1, 0.9, 1.2, 0.8, 1.1, 1)
	golden.Equal(t, "tie.txt", doctest.Text(t, r))
	r.Choice.Capacities = nil
	sweeptest.Final(t, r, 1.1, 0.9)
	golden.Equal(t, "undecided.txt", doctest.Text(t, r))
	golden.Equal(t, "undecided.screen.txt", doctest.Screen(t, r))
	// docs/reference/search.md shows this with its command, so a profile must accept every combination.
	r = sweeptest.Report([]profile.Axis{prefetch, concurrency}, sweeptest.Measured(90, 4000, 1), sweeptest.Measured(440, 900, 1), sweeptest.Measured(480, 700, 1), sweeptest.Measured(500, 21, 1), sweeptest.Measured(480, 750, 1), sweeptest.Measured(500, 30, 1))
	sweeptest.Final(t, r, 1.4, 1.5, 1.3, 1.6, 1.4, 1.5)
	golden.Equal(t, "recommended.screen.txt", doctest.Screen(t, r))
	golden.Equal(t, "none.txt", doctest.Text(t, sweeptest.Report([]profile.Axis{prefetch}, sweeptest.Fails(result.Fail, 3, "messages.parked==0 does not hold"), nil, sweeptest.Fails(result.Invalid, 5, "the generator lagged"))))
}

func TestGivingUp_underOneCondition(t *testing.T) {
	t.Parallel()
	outage := profile.Axis{Key: "faults.0.for", Values: []string{"1s", "5s"}}
	r := sweeptest.Report([]profile.Axis{sweeptest.Delay, outage}, sweeptest.Parks(0), sweeptest.Parks(7), sweeptest.Parks(0), sweeptest.Parks(2), sweeptest.Measured(400, 9000, 1), sweeptest.Measured(400, 9000, 1))
	golden.Equal(t, "gave-up.screen.txt", doctest.Screen(t, r))
}

func TestSweep_ofEarlierReleaseKeepsRetryFiguresAndWarnsOfParking(t *testing.T) {
	t.Parallel()
	r := must.Get(sweep.Read(upgrade.Answer([]byte(`{"command": "sweep", "name": "mine", "choice": {"best": 0},
		"axes": [{"key": "retry.attempts", "values": ["1", "9"]}],
		"objectives": [{"path": "rates.applied_per_second", "alike": 0.03, "weight": 1}],
		"cells": [{"values": [0], "runs": 2, "medians": [40], "eligible": true,
			"retries": {"parked": 1.5, "peak_returns_per_second": 731, "oldest_age_seconds": 12.5}}]}`))))(t)

	text := doctest.Text(t, r)
	for _, want := range []string{"RECOMMENDED", " 731\n", " 12.5 s ", "it parked messages, and the release"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}

func TestRetryTiers(t *testing.T) {
	t.Parallel()
	s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "topology.tiers", Values: []string{"[1s]", "[5s, 30s]"}}, func(job sweep.Job) *result.Result {
		r := sweeptest.Measured(500, 900, 1)
		r.RetryStorm = result.Storm{Outcome: result.StormMetastable, PeakReturnsPerSecond: result.Number(4000)}
		r.Messages.Parked, r.Bottleneck = 12, &result.Bottleneck{Name: result.BottleneckRetries}
		if job.Cell == 1 {
			r = sweeptest.Measured(500, 300, 1)
			r.RetryStorm = result.Storm{Outcome: result.StormRecovered, RecoverySeconds: result.Number(2.5), PeakReturnsPerSecond: result.Number(600)}
		}
		r.Profile = json.RawMessage(`{"topology": {"time_scale": 0.1}}`)
		return r
	})
	s.Profiles[0].Topology.TimeScale = 0.1
	s.Profiles[1].Topology = profile.Topology{Tiers: []time.Duration{5 * time.Second, 30 * time.Second}, TimeScale: 0.1}
	s.Profiles[1].Retry = profile.Retry{Attempts: 10, MaxAge: time.Hour}
	s.Profiles[1].Faults = []profile.Fault{{For: 3 * time.Second}}
	golden.Equal(t, "tiers.txt", doctest.Text(t, must.Get(s.Go(t.Context()))(t)))
}

func TestSweep_ranksNoTimerInShortenedRuns(t *testing.T) {
	t.Parallel()
	for scale, want := range map[string]string{
		"0.02": "UNDECIDED  shortened runs cannot rank the values of workers.breaker.open_for",
		"1":    "RECOMMENDED",
	} {
		s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.breaker.open_for", Values: []string{"1s", "5s"}}, func(job sweep.Job) *result.Result {
			r := sweeptest.Measured(500/float64(1+job.Cell), 300, 1)
			r.Signals.BreakerOpens = 1
			r.Profile = json.RawMessage(`{"workers": {"breaker": {"enabled": true}}, "topology": {"time_scale": ` + scale + `}}`)
			return r
		})
		if text := doctest.Text(t, must.Get(s.Go(t.Context()))(t)); !strings.Contains(strings.ToLower(text), strings.ToLower(want)) {
			t.Errorf("at a scale of %s, want %q:\n%s", scale, want, text)
		}
	}
}

func TestDocsShowRecordedSweep(t *testing.T) {
	t.Parallel()
	golden.Shown(t, "../../../docs/reference/search.md", "recommended.screen.txt")
}

func TestSweep_comparesDelaysOfServiceInProductionTime(t *testing.T) {
	t.Parallel()
	s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "service.env.DELAYS", Values: []string{"10/20", "30/120"}}, func(job sweep.Job) *result.Result {
		r := sweeptest.Measured(10, 900, 1)
		r.Profile = json.RawMessage(`{"topology": {"time_scale": 0.02}, "service": {"command": ["worker"], "queue": "work"}}`)
		r.Service, r.Observed = &result.UserService{Shortened: &result.ShortenedDelays{}}, result.SeeAll
		r.RetryStorm = result.Storm{Outcome: result.StormRecovered, RecoverySeconds: result.Number(2.4)}
		r.Faults = []result.Fault{{Kind: profile.FaultDependencyDown, EndSeconds: 4, Storm: &r.RetryStorm}}
		r.OldestAge.Unsettled, r.Messages.RetriesPerMessage = &result.Age{Max: 6}, map[string]int64{"3": 30}
		if job.Cell == 0 {
			r.Messages.Parked, r.Messages.ParkedValid, r.Messages.ExpiredValid = 30, new(int64(30)), new(int64(0))
		}
		return r
	})
	for _, p := range s.Profiles {
		p.Service.Command, p.Service.Queue, p.Topology.TimeScale, p.Faults = []string{"worker"}, "work", 0.02, []profile.Fault{{For: 4 * time.Second}}
	}
	golden.Equal(t, "shortened.screen.txt", doctest.Screen(t, must.Get(s.Go(t.Context()))(t)))
}

func TestSweepScreen_keepsMeasuresOfFaultInOneTable(t *testing.T) {
	t.Parallel()
	tiers := profile.Axis{Key: "topology.tiers", Values: []string{"[100ms]", "[500ms, 3s]", "[100ms, 500ms, 3s]"}}
	runs := []*result.Result{sweeptest.Parks(7), sweeptest.Measured(300, 3000, 1), sweeptest.Measured(300, 4000, 1)}
	for i, r := range runs {
		r.RetryStorm = result.Storm{Outcome: result.StormRecovered, RecoverySeconds: new(float64(1 + i)), SmoothedPerSecond: new(900 / float64(1+i))}
	}
	golden.Equal(t, "fault.screen.txt", doctest.Screen(t, sweeptest.Report([]profile.Axis{tiers}, runs...)))
}

func TestBuild_comparesEveryObjectiveWithTheCurrentSettings(t *testing.T) {
	t.Parallel()
	s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.prefetch", Values: []string{"1", "16", "256"}}, func(job sweep.Job) *result.Result {
		return []*result.Result{sweeptest.Parks(28688), sweeptest.Measured(500, 200, 1), sweeptest.Measured(400, 400, 1)}[job.Cell]
	})
	for i, n := range []int{1, 16, 256} {
		s.Profiles[i].Workers.Prefetch = n
		s.Profiles[i].Thresholds = []string{"p99<1s"}
	}
	s.Base = s.Profiles[0]
	golden.Equal(t, "current.screen.txt", doctest.Screen(t, must.Get(s.Go(t.Context()))(t)))
}

func TestBuild_undecidedSaysIfTheCurrentSettingsMeetTheLimits(t *testing.T) {
	t.Parallel()
	r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, sweeptest.Parks(7), sweeptest.Measured(500, 20, 1), sweeptest.Measured(500, 21, 1))
	sweeptest.Final(t, r, 1.1, 0.9)
	for cell, want := range []bool{false, true, true} {
		r.Current = []sweep.Current{{Key: sweeptest.Delay.Key, Value: sweeptest.Delay.Values[cell]}}
		if screen := doctest.Screen(t, r); strings.Contains(screen, "meet the limits") != want {
			t.Errorf("cell %d is the current one:\n%s", cell+1, screen)
		}
	}
}

func TestBuild_givesEveryCellAProductionTime(t *testing.T) {
	t.Parallel()
	r := sweeptest.Report([]profile.Axis{sweeptest.Delay}, sweeptest.Parks(0), sweeptest.Parks(0), sweeptest.Parks(0))
	r.Rows[0].Retries = &sweep.Retries{Recovery: new(12.2), Scale: new(0.02), Production: &result.Production{}}
	r.Rows[1].Retries = &sweep.Retries{Recovery: new(4.62), Production: &result.Production{Recovery: new(231.0)}}
	r.Rows[2].Retries = &sweep.Retries{NotRecovered: true}

	screen := doctest.Screen(t, r)
	for _, want := range []string{"12.2 s (≤ 10 min 10 s)", "4.62 s (3 min 51 s)", "not recovered"} {
		if !strings.Contains(screen, want) {
			t.Errorf("no %q in\n%s", want, screen)
		}
	}
}

func TestBuild_drawsCurvesOverANumber(t *testing.T) {
	t.Parallel()
	axes := []profile.Axis{{Key: "inbox.strategy", Values: []string{"statement", "batch"}}, {Key: "workers.prefetch", Values: []string{"100", "1", "10"}}}
	var runs []*result.Result
	for i := range 6 {
		runs = append(runs, sweeptest.Measured(100*float64(i+1), 20, 1))
	}

	page := golden.Rendered(t, document.HTML, doctest.Document(t, sweeptest.Report(axes, runs...)))
	for _, want := range []string{"workers.prefetch (log scale)", "inbox.strategy=statement at 1: 200<", "inbox.strategy=batch at 100: 400<"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
