package model_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
)

const quartersPerDay = 96

// hardYear has 10 msg/s in steps of 15 min, a spike on day 41, and six busy hours from day 300 into 301.
func hardYear() []float64 {
	rates := slices.Repeat([]float64{10}, 365*quartersPerDay)
	rates[40*quartersPerDay+50] = 200
	for i := range 24 {
		rates[300*quartersPerDay-12+i] = 60
	}
	return rates
}

func TestHardestDays_keepTheBacklogAtEachCapacity(t *testing.T) {
	t.Parallel()
	year := model.IntervalTraffic(hardYear(), 15*time.Minute, 0)
	hardest, days, err := year.HardestDays()
	if err != nil || len(days) > 10 || !slices.Contains(days, 41) || !slices.Contains(days, 300) || !slices.Contains(days, 301) || !hardest.Averaged {
		t.Fatalf("days %v, error %v", days, err)
	}
	for _, capacity := range []float64{15, 30, 55, 100, 199} {
		if got, want := hardest.BacklogAt(capacity).Largest, year.BacklogAt(capacity).Largest; math.Abs(got-want) > 1e-6*want {
			t.Errorf("at %v msg/s: a backlog of %v, want %v", capacity, got, want)
		}
	}
	if got := model.WorkloadOf(&model.Scenario{Traffic: hardest}).Description; !strings.HasPrefix(got, "the hardest ") || !strings.HasSuffix(got, "up to 200 msg/s") {
		t.Errorf("described as %q", got)
	}
}

func TestHardestDays_lengths(t *testing.T) {
	t.Parallel()
	for days, want := range map[float64]float64{32: 32, 33: 7, 400: 7} {
		hardest, _, err := model.ConstantTraffic(5, time.Duration(days)*model.Day).HardestDays()
		if err != nil || math.Abs(hardest.End()/model.Day.Seconds()-want) > 1 || hardest.Mean() != 5 {
			t.Errorf("%v days: %v at %v msg/s, error %v", days, hardest.Span(), hardest.Mean(), err)
		}
	}
}

func TestHardestDays_refusesTooMany(t *testing.T) {
	t.Parallel()
	var rates []float64
	for length := 1.0; length < 24*60; length = math.Ceil(1.05 * length) { // each burst is lower and longer than the one before
		day := make([]float64, 24*60)
		for i := range int(length) {
			day[i] = 1 / math.Sqrt(length)
		}
		rates = append(rates, day...)
	}
	_, _, err := model.IntervalTraffic(rates, time.Minute, 0).HardestDays()
	if err == nil || !strings.Contains(err.Error(), "a plan simulates at most 64") {
		t.Errorf("error %v", err)
	}
}

func TestOutageStarts_findThePeakOfAMonth(t *testing.T) {
	t.Parallel()
	const peakMinute = 30_010
	rates := slices.Repeat([]float64{10}, 30*24*60)
	for i := range 20 {
		rates[peakMinute+i] = 50
	}
	month := model.IntervalTraffic(rates, time.Minute, 0)
	starts := month.OutageStarts(100, 300, month.End(), false, false)
	if !slices.ContainsFunc(starts, func(from float64) bool { return month.MeanRate(from, from+300) > 49 }) {
		t.Errorf("no outage of %v is in the peak at %d s", starts, 60*peakMinute)
	}
}

func TestHardestDays_ofRandomArrivals(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var arrivals []time.Duration
	for at := time.Duration(0); at < 100*model.Day; at += time.Duration(30e9 * random.ExpFloat64()) {
		arrivals = append(arrivals, at)
	}
	arrivals = append(arrivals, slices.Repeat([]time.Duration{70*model.Day + time.Hour}, 500)...)
	slices.Sort(arrivals)
	hardest, days, err := model.RecordedTraffic(arrivals, 0).HardestDays()
	if err != nil || len(days) > 32 || !slices.Contains(days, 71) || hardest.BacklogAt(1).Largest < 499 {
		t.Errorf("days %v, error %v", days, err)
	}
}

func TestTrafficFile_datesOfJoinedDays(t *testing.T) {
	t.Parallel()
	file := &plan.TrafficFile{Start: new(time.Date(2026, 1, 1, 6, 0, 0, 0, time.UTC)), IsUTC: true, Days: []int{3, 40}}
	for at, want := range map[time.Duration]string{
		0:              "Sat 3 Jan 2026 06:00 UTC",
		25 * time.Hour: "Mon 9 Feb 2026 07:00 UTC",
		49 * time.Hour: "Tue 10 Feb 2026 07:00 UTC", // the drain after the last day
	} {
		if got := file.DateText(at.Seconds()); got != want {
			t.Errorf("after %v: %q, want %q", at, got, want)
		}
	}
}
