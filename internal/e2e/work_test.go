//go:build all

package e2e

import "testing"

// TestWork_countsOnlyTheService has a service with one statement, next to the run's own polls of
// service.done.sql, of the sessions and of the commits.
func TestWork_countsOnlyTheService(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.env.INSERT=insert /* hunter2 */ into orders (id) values ($1)"), 0)
	w := r.Work
	if w == nil || len(w.Statements) != 1 {
		t.Fatalf("work is %+v, want one statement; findings: %v", w, r.Findings)
	}
	if s := w.Statements[0]; s.Text != "insert into orders (id) values ($1)" || s.Calls != 100 || s.Rows != 100 || s.Blocks < 99 || s.IdleCallsPerSecond != nil {
		t.Errorf("statement %+v, want 100 inserts without their comment", s)
	}
	if w.Messages != 100 || *w.StatementsPerMessage != 1 || *w.RowsPerMessage != 1 || *w.CommitsPerMessage != 1 || *w.PublishesPerMessage != 1 {
		t.Errorf("%d messages with %v statements, %v rows, %v commits and %v publishes each; want 100 with one of each",
			w.Messages, *w.StatementsPerMessage, *w.RowsPerMessage, *w.CommitsPerMessage, *w.PublishesPerMessage)
	}
	if *w.IdleInTransactionSecondsPerMessage != 0 {
		t.Errorf("idle in a transaction for %v s per message, but only the run's own polls open one", *w.IdleInTransactionSecondsPerMessage)
	}
}
