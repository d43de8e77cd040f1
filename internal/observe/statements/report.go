package statements

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Report implements lifecycle.Part. res.Service must be complete.
func (c *Counter) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	c.measuring.Wait()
	from, to, last := c.span()
	err := cmp.Or(c.unread, from.err, to.err, last.err)
	if err != nil {
		f.Info(result.CodeStatementsUnread, "the service's statements were not counted: %s", err.Error())
	}
	if facts.History == nil || from.at.IsZero() || to.at.IsZero() {
		return
	}
	until := c.Clock.Offset(to.at)
	if facts.Drained && !c.underLoad() { // also the messages that were found done only later
		until = math.MaxInt64
	}
	messages, _ := facts.History.Count(c.Clock.Offset(from.at), until)
	if messages == 0 {
		return
	}
	w := &result.Work{Messages: messages, Seconds: to.at.Sub(from.at).Seconds()}
	if res.Service.Publishes != nil { // the wire was observed
		w.PublishesPerMessage = perMessage(w, to.publishes-from.publishes)
		w.IdlePublishesPerSecond = c.idleRate(c.idle.end.publishes - c.idle.start.publishes)
	}
	res.Work = w
	if res.Commits() != nil {
		w.CommitsPerMessage = perMessage(w, last.commits-from.commits)
	}
	if c.statements == nil || err != nil {
		return
	}
	w.ActiveSecondsPerMessage = perMessage(w, (last.times.Active - from.times.Active).Seconds())
	w.IdleInTransactionSecondsPerMessage = perMessage(w, (last.times.IdleInTransaction - from.times.IdleInTransaction).Seconds())
	c.addStatements(w, from, to)
	w.Tables = c.tables()
}

// span returns the readings between which the work is counted. Commits and session times are reported late, so
// they are counted up to last instead of to.
func (c *Counter) span() (from, to, last *reading) {
	switch {
	case c.underLoad():
		return &c.load.start, &c.load.end, &c.load.end
	case c.cfg.Load.TotalBacklog() > 0: // the service has been restarted since it was ready
		return &c.load.start, &c.drained, &c.stopped
	default:
		return &c.ready, &c.drained, &c.stopped
	}
}

// perMessage returns nil for a negative total, which means that its counter was reset.
func perMessage[T int64 | float64](w *result.Work, total T) *float64 {
	if total < 0 {
		return nil
	}
	return new(float64(total) / float64(w.Messages))
}

// maxStatements is the number of statements in a result.
const maxStatements = 100

func (c *Counter) addStatements(w *result.Work, from, to *reading) {
	var total postgres.Executed
	all := []result.Statement{}
	for _, text := range slices.Sorted(maps.Keys(to.statements)) {
		if e := to.statements[text].Since(from.statements[text]); e.Calls > 0 {
			total = total.Plus(e)
			idle := c.idleRate(c.idle.end.statements[text].Since(c.idle.start.statements[text]).Calls)
			all = append(all, result.Statement{Text: text, Calls: e.Calls, Rows: e.Rows, Blocks: e.Blocks, Seconds: e.Seconds, IdleCallsPerSecond: idle})
		}
	}
	// A statement ranks by its largest share of the calls, the blocks or the time.
	share := func(s result.Statement) float64 {
		return max(float64(s.Calls)/float64(total.Calls), float64(s.Blocks)/float64(max(1, total.Blocks)), s.Seconds/cmp.Or(total.Seconds, 1))
	}
	slices.SortStableFunc(all, func(a, b result.Statement) int { return cmp.Compare(share(b), share(a)) })
	w.Statements = slices.Clone(all[:min(len(all), maxStatements)])
	w.StatementsPerMessage = perMessage(w, total.Calls)
	w.RowsPerMessage = perMessage(w, total.Rows)
	w.BlocksPerMessage = perMessage(w, total.Blocks)
}

// idleRate returns the rate of what happened n times while there were no messages, or nil.
func (c *Counter) idleRate(n int64) *float64 {
	from := &c.idle.start
	to := &c.idle.end
	if to.at.IsZero() || errors.Join(from.err, to.err) != nil {
		return nil
	}
	return result.Number(float64(n) / to.at.Sub(from.at).Seconds())
}
