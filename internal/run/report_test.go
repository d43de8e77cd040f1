package run

import (
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/validate/account"
	"spillway/workers/retry"
)

// An ignored message costs a row and part of a commit, so omitting it would inflate the cost per
// message.
func TestReport_countsIgnoredMessagesAsClaims(t *testing.T) {
	t.Parallel()
	r := &run{ledger: ledger.New(nil, 0, 0), Facts: lifecycle.Facts{Account: account.Account{Applied: 50, Refused: 10, Ignored: 40}, Commits: 100}}
	r.measured.start, r.measured.end = reading{taken: true, databaseKnown: true}, reading{taken: true, databaseKnown: true, at: time.Second}
	r.measured.end.counts.Applied, r.measured.end.counts.Refused, r.measured.end.database.Commits = 50, 10, 100
	r.measured.end.counts.Handled[event.Ignored] = 40
	got := r.inbox()
	if *got.CommitsPerMessage != 1 || *got.ClaimsPerSecond != 100 || *got.RowsPerCommit != 1 || *got.AppliedPerSecond != 50 {
		t.Errorf("%v commits a message, %v claims and %v effects a second, %v rows a commit; want 1, 100, 50, 1",
			*got.CommitsPerMessage, *got.ClaimsPerSecond, *got.AppliedPerSecond, *got.RowsPerCommit)
	}
}

func TestReport_listsEveryParkingReason(t *testing.T) {
	t.Parallel()
	all := byEveryReason(map[string]int64{"bad-json": 1})
	if all["bad-json"] != 1 || len(all) != len(retry.Reasons()) {
		t.Errorf("reasons %v, want every one, and one bad-json", all)
	}
	if zero, there := all["attempts-exhausted"]; zero != 0 || !there {
		t.Error("a reason that did not occur is missing: a threshold on it would have no samples")
	}
}
