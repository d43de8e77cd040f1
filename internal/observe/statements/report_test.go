package statements

import (
	"fmt"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// reported returns the report of a run with ten messages a second for 4 s. The statement "q" runs five times
// for each of the first ten, then twice, and four times a second afterwards.
func reported(load profile.Load, change func(*Counter)) (*result.Work, []result.Finding) {
	c := &Counter{Clock: event.NewClock(), cfg: Config{Load: &load}, statements: &postgres.Statements{}}
	at := func(second, calls int64) reading {
		return reading{at: c.Clock.Start().Add(time.Duration(second) * time.Second), statements: map[string]postgres.Executed{"migration": {Calls: 9}, "q": {Calls: calls}}}
	}
	c.ready, c.load, c.drained, c.idle = at(0, 0), interval{at(1, 50), at(3, 90)}, at(4, 110), interval{at(5, 114), at(7, 122)}
	c.stopped = c.idle.end
	change(c)
	o := &lifecycle.Facts{History: lifecycle.NewHistory(), Drained: true}
	for i := range 40 {
		o.History.Done(0, time.Duration(100*i+50)*time.Millisecond)
	}
	res, f := &result.Result{Service: &result.UserService{}}, &validate.Findings{}
	c.Report(o, res, f)
	return res.Work, f.All()
}

func TestReport_span(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		load     profile.Load
		messages int64
		calls    float64
	}{
		"all messages":       {profile.Load{}, 40, 2.75},
		"not the warm-up":    {profile.Load{Warmup: time.Second}, 20, 2},
		"not a second start": {profile.Load{Backlog: 10}, 30, 2},
	} {
		w, _ := reported(c.load, func(*Counter) {})
		if w.Messages != c.messages || *w.StatementsPerMessage != c.calls || len(w.Statements) != 1 || *w.Statements[0].IdleCallsPerSecond != 4 {
			t.Errorf("%s: %v statements per message in %+v, want %v for %d messages", name, *w.StatementsPerMessage, w, c.calls, c.messages)
		}
	}
}

func TestReport_failedReadingIsNotZero(t *testing.T) {
	t.Parallel()
	w, findings := reported(profile.Load{}, func(c *Counter) { c.drained.err = postgres.ErrStatementsMissing })
	if w.StatementsPerMessage != nil || w.Statements != nil || len(findings) != 1 || findings[0].Code != result.CodeStatementsUnread {
		t.Errorf("%+v and %v, want no statements, and the reason", w, findings)
	}
}

func TestReport_keepsTheLargestStatements(t *testing.T) {
	t.Parallel()
	w, _ := reported(profile.Load{}, func(c *Counter) {
		for i := range int64(290) {
			c.drained.statements[fmt.Sprint(i)] = postgres.Executed{Calls: 1, Blocks: i / 289}
		}
	})
	if len(w.Statements) != maxStatements || w.Statements[0].Text != "289" || w.Statements[1].Text != "q" || *w.StatementsPerMessage != 10 {
		t.Errorf("%d statements, first %+v, and %v per message", len(w.Statements), w.Statements[:2], *w.StatementsPerMessage)
	}
}
