package search_test

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/stats"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file simulates the runs of a system whose capacity is known.

// The places in which a backlog may wait.
const (
	inQueue    = "queue"
	inPrefetch = "prefetch"
	inOutbox   = "outbox"
	inMemory   = "memory"
)

// queueingSystem has one group of handlers, which takes a share of the messages. The others are done at once.
type queueingSystem struct {
	Place       string
	IsService   bool
	Share       float64 // below 1, it is that of the class "slow"
	Handlers    int
	Capacity    float64 // of the whole system, in messages per second
	Spread      float64 // the standard deviation of the logarithm of a handler's time
	AtRandom    bool    // Poisson arrivals
	Ignored     float64 // share of the messages
	Retried     float64 // share of the first attempts
	RetryDelay  float64
	HidesRetry  bool // the service holds a retry unacked until it is due, as Celery does
	FromOutside bool // the run sees no deliveries
}

// simulatedMessage has the times of one message, in seconds. Those of a retry are 0 without one.
type simulatedMessage struct {
	class                    int
	ignored                  bool
	due                      float64
	start, end               float64 // of the first attempt
	back, restart, secondEnd float64
}

func (m *simulatedMessage) finished() float64 { return max(m.end, m.secondEnd) }

func (y queueingSystem) handlerSeconds() float64 {
	return float64(y.Handlers) / (y.Capacity * y.Share * (1 - y.Ignored) * (1 + y.Retried))
}

func (y queueingSystem) profile(rate float64) *profile.Profile {
	p := &profile.Profile{Broker: profile.BrokerRabbitMQ, Load: profile.Load{Rate: rate, Duration: 10 * time.Second}}
	p.Drain.Timeout = 10 * time.Second
	p.Workers = profile.Workers{Count: 1, Concurrency: y.Handlers}
	if y.Share < 1 {
		p.Load.Classes = []profile.Class{{Name: "slow", Share: y.Share}, {Name: "fast", Share: 1 - y.Share}}
	}
	if y.IsService {
		p.Service.Queue = "work"
		p.Service.Command = []string{"service"}
	}
	return p
}

// search searches the system, starting at a rate. maxRate may be 0.
func (y queueingSystem) search(t *testing.T, source *rand.Rand, first, maxRate float64) *search.Search {
	t.Helper()
	s := search.ForRate(y.profile(first), search.Fixed{})
	if maxRate > 0 {
		s.LimitRate(maxRate)
	}
	y.runSearch(t, source, s)
	return s
}

func (y queueingSystem) runSearch(t *testing.T, source *rand.Rand, s *search.Search) {
	t.Helper()
	all := search.Series{Searches: []*search.Search{s}, Run: func(_ context.Context, job search.Job) (*result.Result, *result.Series, error) {
		r, series := y.run(source, job.Search.ProfileFor(job.Value))
		return r, series, nil
	}}
	if err := all.Go(t.Context()); err != nil {
		t.Fatalf("%+v: %v", y, err)
	}
}

func (y queueingSystem) simulate(source *rand.Rand, rate, until float64) (all []*simulatedMessage) {
	free := make([]float64, y.Handlers)
	attempt := func(at float64) (start, end float64) {
		next := slices.Index(free, slices.Min(free))
		start = max(at, free[next])
		free[next] = start + y.handlerSeconds()*math.Exp(y.Spread*source.NormFloat64()-y.Spread*y.Spread/2)
		return start, free[next]
	}

	var retries []*simulatedMessage
	retryUntil := func(at float64) {
		slices.SortFunc(retries, func(a, b *simulatedMessage) int { return cmp.Compare(a.back, b.back) })
		for ; len(retries) > 0 && retries[0].back <= at; retries = retries[1:] {
			retries[0].restart, retries[0].secondEnd = attempt(retries[0].back)
		}
	}

	for due := 0.0; due < until; {
		retryUntil(due)
		m := &simulatedMessage{class: 1, due: due, start: due, end: due + 0.002, ignored: source.Float64() < y.Ignored}
		if source.Float64() < y.Share {
			m.class = 0
		}

		switch {
		case m.class == 1, m.ignored && y.Place == inMemory:
		case m.ignored: // it waits for its turn
			m.start = max(due, slices.Min(free))
			m.end = m.start
		default:
			m.start, m.end = attempt(due)
			if source.Float64() < y.Retried {
				m.back = m.end + y.RetryDelay
				retries = append(retries, m)
			}
		}
		all = append(all, m)

		gap := 1.0
		if y.AtRandom {
			gap = source.ExpFloat64()
		}
		due += gap / rate
	}
	retryUntil(math.Inf(1))
	return all
}

// run returns the result and the series of a run.
func (y queueingSystem) run(source *rand.Rand, p *profile.Profile) (*result.Result, *result.Series) {
	warmup := p.Load.Warmup.Seconds()
	loadEnd := warmup + p.Load.Duration.Seconds()
	end := loadEnd + p.Drain.Timeout.Seconds()
	messages := y.simulate(source, p.Load.Rate, loadEnd)

	s := &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{}}
	var times []time.Duration
	for at := warmup + 1; at <= loadEnd; at++ {
		times = append(times, durationOf(at))
		s.Texts["phase"] = append(s.Texts["phase"], "load")
		for column, value := range y.row(messages, at) {
			s.Numbers[column] = append(s.Numbers[column], value)
		}
	}
	if y.IsService {
		total, byClass := y.history(messages, len(p.Load.Classes), end).Unfinished(times, y.FromOutside && y.Retried > 0)
		s.Numbers[result.UnfinishedColumn] = total
		for i, counts := range byClass {
			s.Numbers[result.ClassPath(p.Load.Classes[i].Name, result.UnfinishedColumn)] = counts
		}
	}
	return y.result(p, messages, s, end), s
}

func (y queueingSystem) result(p *profile.Profile, messages []*simulatedMessage, s *result.Series, end float64) *result.Result {
	r := &result.Result{Verdict: result.Pass, Classes: map[string]*result.Class{}}
	r.Rates.Applied = new(stats.Mean(s.Numbers["applied"]))
	r.Latency.Sojourn = &result.Latency{Min: end}
	slow := &result.Class{Latency: result.ClassLatencies{Sojourn: &result.Latency{Min: end}}}
	for _, m := range messages {
		r.Messages.Offered++
		if m.ignored {
			r.Messages.Settled++
			continue
		}
		r.Latency.Sojourn.Min = min(r.Latency.Sojourn.Min, m.finished()-m.due)
		if m.class == 0 {
			slow.Latency.Sojourn.Min = min(slow.Latency.Sojourn.Min, m.finished()-m.due)
		}
	}
	if len(p.Load.Classes) > 0 {
		slow.Rates.Applied = new(stats.Mean(s.Numbers["classes.slow.applied"]))
		r.Classes["slow"] = slow
	}
	return r
}

// history is what a run knows of a service at its end.
func (y queueingSystem) history(messages []*simulatedMessage, classes int, end float64) *lifecycle.History {
	all := lifecycle.NewHistory().WithClasses(classes)
	for _, m := range messages {
		histories := []*lifecycle.History{all}
		if classes > 0 {
			histories = append(histories, all.ByClass[m.class])
		}
		attemptEnd := m.end
		if y.FromOutside {
			attemptEnd = m.finished()
		}

		for _, h := range histories {
			switch {
			case !m.ignored && attemptEnd <= end:
				h.Attempted(durationOf(m.due), durationOf(attemptEnd))
			case y.Place == inMemory || (m.ignored && y.FromOutside):
				h.Traceless(durationOf(m.due), 0)
			case m.ignored && m.end <= end:
				h.Traceless(durationOf(m.due), durationOf(m.end))
			default:
				h.Unattempted(durationOf(m.due))
			}
		}
	}
	return all
}

// row returns the cells of the second that ends at a time.
func (y queueingSystem) row(messages []*simulatedMessage, at float64) map[string]float64 {
	row := map[string]float64{result.ElapsedColumn: at, "acked": 1}
	for _, column := range []string{"applied", "ready", "unacked", "in_flight", "oldest_work_seconds", "unfinished"} {
		row[column] = 0
	}
	for _, column := range []string{"slow.applied", "fast.applied", "slow.unfinished", "fast.unfinished"} {
		row["classes."+column] = 0
	}
	if y.FromOutside {
		row["acked"] = math.NaN()
	}

	var latencies []float64
	slowest := math.NaN()
	for _, m := range messages {
		if m.due > at {
			break
		}
		class := []string{"classes.slow.", "classes.fast."}[m.class]
		if done := m.finished(); !m.ignored && at-1 < done && done <= at {
			row["applied"]++
			row[class+"applied"]++
			latencies = append(latencies, done-m.due)
			if m.class == 0 && !(slowest > done-m.due) {
				slowest = done - m.due
			}
		}
		if m.back > at && m.end <= at && y.HidesRetry {
			row["unacked"]++
		}

		since := m.due
		if m.start <= at {
			since = m.back
		}
		if waits := at < m.start || (m.back <= at && at < m.restart); !waits {
			continue
		}
		row["unfinished"]++
		row[class+"unfinished"]++
		row[map[string]string{inQueue: "ready", inPrefetch: "unacked", inOutbox: "in_flight", inMemory: "hidden"}[y.Place]]++
		if y.Place == inQueue {
			row["oldest_work_seconds"] = max(row["oldest_work_seconds"], at-since)
		}
	}

	delete(row, "hidden")
	row["classes.slow.sojourn_p99_seconds"] = slowest
	row["sojourn_p50_seconds"] = math.NaN()
	if len(latencies) > 0 {
		row["sojourn_p50_seconds"] = stats.Median(latencies)
	}
	return row
}

func durationOf(seconds float64) time.Duration {
	return lifecycle.LeadTime/100 + time.Duration(seconds*float64(time.Second))
}
