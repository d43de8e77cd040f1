package experiment

import (
	"maps"
	"regexp"
	"slices"

	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// gaps returns the measurements that are so far known to be unavailable in this run, such as
// deliveries to a service that cannot be observed. It is safe for concurrent use.
func (r *run) gaps() ledger.Gaps {
	gaps := r.system().gaps(r)
	if r.opts.Unobserved {
		gaps |= ledger.NoDeliveries | ledger.NoHandlers | ledger.NoMessages
	}
	return gaps
}

// omitUnmeasured sets to null what the run could not measure.
func (r *run) omitUnmeasured(res *result.Result) {
	gaps, m, rates := r.gaps(), &res.Messages, &res.Rates
	if gaps.Has(ledger.NoDeliveries) {
		res.NotMeasured = append(res.NotMeasured, "messages.delivered", "messages.redelivered", "messages.retries_scheduled")
		m.Delivered, m.Redelivered, m.RetriesScheduled, rates.Delivered = 0, 0, 0, nil
	}
	if gaps.Has(ledger.NoDeliveries | ledger.NoEffects) {
		m.RetriesPerMessage = map[string]int64{}
	}
	if gaps.Has(ledger.NoAcks) {
		rates.Acked = nil
	}
	if gaps.Has(ledger.NoEffects | ledger.NoMessages) {
		rates.Applied, res.Inbox.AppliedPerSecond, res.Inbox.ClaimsPerSecond = nil, nil, nil
		res.Inbox.RowsPerCommit, res.Inbox.WALBytesPerMessage = nil, nil
	}
	if gaps.Has(ledger.NoHandlers) {
		res.NotMeasured = append(res.NotMeasured, "messages.duplicate_deliveries", "inbox.duplicates_absorbed")
	}
	if gaps.Has(ledger.NoInternals) {
		res.NotMeasured = append(res.NotMeasured, "signals.breaker_opens", "signals.consumer_cancels")
	}
	if gaps.Has(ledger.NoMessages) {
		rates.Parked = nil
	}
	if in := &res.Inbox; !usesDatabase(r.opts.Profile) {
		in.CommitsPerSecond, in.RowsPerCommit, in.WALBytes, in.WALBytesPerMessage, in.DeadTuples = nil, nil, nil, nil, nil
	}
}

// databaseTemplate matches the templates in service.env that refer to the run's PostgreSQL.
var databaseTemplate = regexp.MustCompile(`\{\{[^}]*\b(postgres|jdbc)`)

// usesDatabase reports whether the system under test uses the run's PostgreSQL, so that its
// statistics are meaningful.
func usesDatabase(p *profile.Profile) bool {
	s := &p.Service
	return !s.Configured() || s.Done.SQL != "" || slices.ContainsFunc(slices.Collect(maps.Values(s.Env)), databaseTemplate.MatchString)
}
