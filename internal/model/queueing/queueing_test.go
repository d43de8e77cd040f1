package queueing_test

import (
	"errors"
	"math"
	"testing"

	"spillway/internal/model/queueing"
	"spillway/internal/testutil/must"
)

func near(t *testing.T, what string, got, want, within float64) {
	t.Helper()
	if !(math.Abs(got-want) <= within) {
		t.Errorf("%s is %v, want %v within %v", what, got, want, within)
	}
}

// The standard sizing example of telephony texts: 360 calls of 240 s each in half an hour, and 55
// agents. 23.9 % wait, and the mean wait is 8.2 s (the method is in I. Angus, An introduction to
// Erlang B and Erlang C, Telemanagement 187, 2001; the values are from common calculators). Three
// servers under a load of 2: 4/9 (L. Kleinrock, Queueing Systems I, 1975, section 3.5).
func TestErlangCAgreesWithPublishedExamples(t *testing.T) {
	t.Parallel()
	near(t, "55 agents, 48 erlangs", queueing.ErlangC(55, 48), 0.2387, 0.00005)
	near(t, "3 servers, 2 erlangs", queueing.ErlangC(3, 2), 4.0/9, 1e-12)
	near(t, "one server", queueing.ErlangC(1, 0.7), 0.7, 1e-12)
	near(t, "overload", queueing.ErlangC(4, 4), 1, 0)
	calls := queueing.Station{Arrivals: 0.2, Service: 240, Handlers: 55, ArrivalVariation: 1, ServiceVariation: 1}
	near(t, "average speed of answer, seconds", calls.Wait(), 8.18, 0.005)
	// 86.7 % are answered within 20 s.
	near(t, "wait of the 86.68th percentile, seconds", calls.WaitQuantile(0.8668), 20, 0.05)
}

// The Pollaczek-Khinchine formula is exact for one server: W = ρ S (1 + V) / (2 (1 - ρ)).
func TestTheWaitOfOneHandlerIsThatOfPollaczekAndKhinchine(t *testing.T) {
	t.Parallel()
	for _, v := range []float64{0, 0.5, 1, 4} {
		s := queueing.Station{Arrivals: 0.8, Service: 1, Handlers: 1, ArrivalVariation: 1, ServiceVariation: v}
		near(t, "wait", s.Wait(), 0.8*(1+v)/(2*0.2), 1e-12)
	}
}

func TestWaitsAtTheEdges(t *testing.T) {
	t.Parallel()
	full := queueing.Station{Arrivals: 10, Service: 1, Handlers: 10, ArrivalVariation: 1, ServiceVariation: 1}
	if !math.IsInf(full.Wait(), 1) || !math.IsInf(full.WaitQuantile(0.5), 1) {
		t.Errorf("full handlers wait %v, half of them %v, want infinity", full.Wait(), full.WaitQuantile(0.5))
	}
	even := queueing.Station{Arrivals: 5, Service: 1, Handlers: 10}
	near(t, "wait when everything is even", even.Wait(), 0, 0)
	idle := queueing.Station{Arrivals: 1, Service: 1, Handlers: 10, ArrivalVariation: 1, ServiceVariation: 1}
	near(t, "median wait of an idle queue", idle.WaitQuantile(0.5), 0, 0)
	regular, random := full, full
	regular.Handlers, random.Handlers = 12, 12
	regular.ArrivalVariation = 0
	if !(regular.Wait() > 0 && regular.Wait() < random.Wait()/2) {
		t.Errorf("even arrivals wait %v, random ones %v, want less than half", regular.Wait(), random.Wait())
	}
}

func TestBacklogFormulas(t *testing.T) {
	t.Parallel()
	near(t, "attempts at p = 0.5, n = 3", queueing.Amplification(0.5, 3), 1.75, 1e-12)
	near(t, "attempts when all fail", queueing.Amplification(1, 10), 10, 0)
	near(t, "dead letters of 3 queues at 2.5 ms", queueing.DeadLetterCeiling(3, 0.0025), 38400, 1e-9)
	near(t, "drain time", queueing.DrainTime(6000, 500, 400), 60, 0)
	near(t, "drain time of nothing", queueing.DrainTime(0, 1, 2), 0, 0)
	if d := queueing.DrainTime(1, 400, 400); !math.IsInf(d, 1) {
		t.Errorf("a backlog without spare capacity drains in %v, want never", d)
	}
}

// SPEC SDM 91 on a SPARCcenter 2000, and the coefficients that the R package usl (S. Möding, 3.0)
// publishes for it in its README: alpha 0.0277285, beta 0.0001044, gamma 89.9952330.
func TestTheScalabilityLawIsFittedAsPublished(t *testing.T) {
	t.Parallel()
	u, err := queueing.FitUSL([]queueing.Point{
		{1, 64.9}, {18, 995.9}, {36, 1652.4}, {72, 1853.2}, {108, 1828.9}, {144, 1775.0}, {216, 1702.2},
	})
	must.Do(t, err)
	near(t, "gamma", u.Single, 89.9952330, 1e-4)
	near(t, "alpha", u.Contention, 0.0277285, 1e-7)
	near(t, "beta", u.Coherence, 0.0001044, 5e-8)
}

func TestAFitFindsNoNegativeCosts(t *testing.T) {
	t.Parallel()
	u := must.Get(queueing.FitUSL([]queueing.Point{{1, 100}, {2, 201}, {4, 403}, {8, 808}}))(t)
	if u.Contention != 0 || u.Coherence != 0 {
		t.Errorf("a sweep that scales a little better than linearly gives %+v, want no costs", u)
	}
	near(t, "throughput of one", u.Single, 100.9, 0.2)
}

func TestAFitRefusesWhatSaysNothing(t *testing.T) {
	t.Parallel()
	three := []queueing.Point{{1, 10}, {2, 19}, {4, 30}, {4, 31}}
	if _, err := queueing.FitUSL(three); !errors.Is(err, queueing.ErrFewPoints) {
		t.Errorf("three levels: %v, want ErrFewPoints", err)
	}
	for _, bad := range []queueing.Point{{0, 1}, {1, 0}, {math.NaN(), 1}, {1, math.Inf(1)}} {
		if _, err := queueing.FitUSL(append(three, bad)); !errors.Is(err, queueing.ErrBadPoint) {
			t.Errorf("%v: %v, want ErrBadPoint", bad, err)
		}
	}
}

func TestMostFailures(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ n, p, want float64 }{
		{n: 60_000, p: 0.02, want: 2}, {n: 60_000, p: 0.2, want: 6}, {n: 10, p: 0.01, want: 0}, {n: 0, p: 0.5, want: 0}, {n: 10, p: 1, want: math.Inf(1)}, {n: 1000, p: 0, want: 0},
	} {
		if got := queueing.MaxFailures(row.n, row.p); got != row.want {
			t.Errorf("of %v messages of which each fails with %v, one fails %v times, want %v", row.n, row.p, got, row.want)
		}
	}
}
