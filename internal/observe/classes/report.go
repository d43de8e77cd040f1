package classes

import (
	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/stages"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Report implements lifecycle.Part. Call it after the other parts: what they left null is null for each class too.
func (s *Set) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	all := make([]result.Class, len(s.All))
	s.addCounts(all, facts.Account.Classes, res)
	s.addRates(all, facts.History, res)
	s.addUtilization(all, res.Utilization)
	totals := s.Tracker.ByClass()
	backlogs := s.Ledger.BacklogByClass()
	res.Classes = map[string]*result.Class{}
	for i, c := range s.All {
		out := &all[i]
		out.Latency.Confirm = ifMeasured(res.Latency.Confirm, latency.Result(c.Confirm.Summary()))
		out.Latency.Sojourn = ifMeasured(res.Latency.Sojourn, latency.Result(c.Sojourn.Summary()))
		out.Latency.Service = ifMeasured(res.Latency.Service, latency.Result(c.Service.Summary()))
		out.Stages = ifMeasured(res.Stages, totals[i].Means(s.Hidden()...))
		out.UnfinishedStages = ifMeasured(res.Stages, totals[i].UnfinishedMeans(s.Hidden()...))
		out.OldestAge.Unsettled = ifMeasured(res.OldestAge.Unsettled, c.OldestAge)
		out.Backlog = s.backlogOf(backlogs[i])
		if retriesAreNamed := out.Messages.RetriesScheduled != nil && out.Messages.Delivered != nil; retriesAreNamed && c.Storm != nil {
			peak := c.Storm.Peak()
			out.RetryStorm.SizePerSecond = ifMeasured(res.RetryStorm.SizePerSecond, &peak.Unsmoothed)
			out.RetryStorm.SmoothedPerSecond = ifMeasured(res.RetryStorm.SmoothedPerSecond, &peak.Smoothed)
		}
		res.Classes[c.Name] = nil
		if c.offered.Load() > 0 {
			res.Classes[c.Name] = out
		}
	}
}

// ifMeasured returns the value of a class, or nil if that of all messages is nil.
func ifMeasured[T any](total, class *T) *T {
	if total == nil {
		return nil
	}
	return class
}

// count is one of the counts of a class.
type count struct {
	key   string // below "messages"
	field **int64
	value int64
}

func countsOf(m *result.ClassMessages, c *Class, a *account.Account) []count {
	return []count{
		{"offered", &m.Offered, a.Offered},
		{"shed", &m.Shed, a.Shed},
		{"confirmed", &m.Confirmed, a.Confirmed},
		{"delivered", &m.Delivered, c.delivered.Load()},
		{"retries_scheduled", &m.RetriesScheduled, c.retried.Load()},
		{"applied", &m.Applied, a.Applied},
		{"refused", &m.Refused, a.Refused},
		{"ignored", &m.Ignored, a.Ignored},
		{"parked", &m.Parked, a.Parked},
		{"given_up", &m.GivenUp, a.GivenUp},
		{"queued_at_end", &m.QueuedAtEnd, a.Queued},
		{"expired", &m.Expired, a.Expired},
		{"lost", &m.Lost, a.Lost},
	}
}

// addCounts sets the counts that add up to their totals. A total of 0 needs no ids.
func (s *Set) addCounts(all []result.Class, accounts []account.Account, res *result.Result) {
	var counts []count
	sums := map[string]int64{}
	for i := range accounts {
		for _, c := range countsOf(&all[i].Messages, s.All[i], &accounts[i]) {
			counts = append(counts, c)
			sums[c.key] += c.value
		}
	}
	for _, c := range counts {
		switch total, isKnown, _ := res.Lookup("messages." + c.key); {
		case !isKnown:
		case total == 0:
			*c.field = new(int64(0))
		case int64(total) == sums[c.key]:
			*c.field = &c.value
		}
	}
}

// addRates sets the rates over the measured load. history may be nil.
func (s *Set) addRates(all []result.Class, history *lifecycle.History, res *result.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.readings) < 2 {
		return
	}
	start := s.readings[0]
	end := s.readings[1]
	per := func(n int64) *float64 { return result.Number(float64(n) / (end.at - start.at).Seconds()) }
	for i := range all {
		applied := end.applied[i] - start.applied[i]
		if history != nil {
			_, applied = history.ByClass[i].Count(start.at, end.at)
		}
		all[i].Rates.Offered = ifMeasured(res.Rates.Offered, per(end.offered[i]-start.offered[i]))
		all[i].Rates.Applied = ifMeasured(res.Rates.Applied, per(applied))
		all[i].Inbox.AppliedPerSecond = ifMeasured(res.Inbox.AppliedPerSecond, per(applied))
	}
}

// addUtilization divides the time of the handlers among the classes. total may be nil.
func (s *Set) addUtilization(all []result.Class, total *result.Utilization) {
	if total == nil || total.Handlers == nil {
		return
	}
	byClass := s.Tracker.BusyByClass()
	sum := stages.SumOf(byClass)
	for i, busy := range byClass {
		all[i].Utilization.Handlers = new(*total.Handlers * float64(busy.Handlers) / float64(max(1, sum.Handlers)))
		all[i].Utilization.AttemptSeconds = busy.AttemptMean()
	}
}

func (s *Set) backlogOf(b ledger.ClassBacklog) *result.ClassBacklog {
	if b.Messages == 0 {
		return nil
	}
	out := &result.ClassBacklog{Messages: b.Messages}
	if b.Unresolved == 0 {
		out.DrainSeconds = result.Seconds(max(0, b.EndedAt-s.BacklogStart()))
	}
	return out
}
