package gate_test

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// growing returns a table with two indexes that gains a row with each message.
func growing(name string, scans int64, edits ...func(*result.Table)) result.Table {
	t := result.Table{Name: name, SeqScans: scans, SeqRows: 100 * scans, RowsAdded: gatetest.Messages, Indexes: 2}
	for _, edit := range edits {
		edit(&t)
	}
	return t
}

func analysed(t *result.Table) { t.SizeKnown = true }
func constant(t *result.Table) { t.RowsAdded = 0 }

func has(tables ...result.Table) func(*gatetest.Service) {
	return func(s *gatetest.Service) { s.Tables = tables }
}

// inPair gives a side one table in the first pair, and another in the rest.
func inPair(first, rest result.Table) func(*gatetest.Service) {
	return func(s *gatetest.Service) {
		s.Tables = []result.Table{rest}
		if s.Pair == 1 {
			s.Tables = []result.Table{first}
		}
	}
}

// wantNew requires the clause in each form of the first line.
func wantNew(t *testing.T, r *gate.Report, want string) {
	t.Helper()
	if want != "" {
		want = "; new: " + want
	}
	comment, _, _ := strings.Cut(markdownOf(r), "\n")
	for _, line := range []string{headlineOf(r), documentOf(r).Headline, html.UnescapeString(comment)} {
		if regexp.MustCompile(`; new: [^;]*`).FindString(line) != want {
			t.Errorf("no %q in %q", want, line)
		}
	}
}

func TestScans(t *testing.T) {
	t.Parallel()
	const invoices = "sequential scan of `invoices`"
	indexed := growing("invoices", 0)
	scanned := growing("invoices", 200)
	var full []result.Table
	for i := range result.MaxTables {
		full = append(full, growing(fmt.Sprint("t", i), 200))
	}
	for name, c := range map[string]struct {
		base, candidate func(*gatetest.Service)
		want            string
		isNote          bool
	}{
		"a dropped index":          {base: has(indexed), candidate: has(scanned), want: invoices},
		"a new table":              {base: has(growing("inbox", 0)), candidate: has(scanned), want: invoices},
		"beside a slow timer":      {base: has(growing("invoices", 4)), candidate: has(scanned), want: invoices},
		"scanned before":           {base: has(growing("invoices", 40)), candidate: has(scanned)},
		"scanned before it grew":   {base: has(growing("invoices", 200, constant)), candidate: has(scanned)},
		"a lookup table":           {base: has(indexed), candidate: has(growing("prices", 200, constant))},
		"a few rows are added":     {base: has(indexed), candidate: has(growing("prices", 200, func(t *result.Table) { t.RowsAdded = 9 }))},
		"a few scans":              {base: has(indexed), candidate: has(growing("invoices", 9))},
		"one row is read":          {base: has(indexed), candidate: has(growing("invoices", 200, func(t *result.Table) { t.SeqRows = 200 }))},
		"the base has no tables":   {candidate: has(scanned)},
		"beyond the base's list":   {base: has(full...), candidate: has(append(slices.Clone(full), scanned)...)},
		"renamed":                  {base: has(growing("bills", 200)), candidate: has(scanned)},
		"renamed, without index":   {base: has(growing("bills", 0)), candidate: has(scanned), want: invoices},
		"one rename excuses one":   {base: has(growing("old", 200)), candidate: has(growing("new", 200), scanned), want: invoices},
		"a rename excuses no more": {base: has(growing("bills", 200), indexed), candidate: has(scanned), want: invoices},
		"a lookup table is gone":   {base: has(growing("prices", 200, constant)), candidate: has(scanned), want: invoices},
		"not in every run":         {base: has(indexed), candidate: inPair(scanned, indexed)},
		"once in the base":         {base: inPair(scanned, indexed), candidate: has(scanned)},
		"the base analysed once":   {base: inPair(growing("invoices", 200, analysed), indexed), candidate: has(scanned), want: invoices},
		"analysed in most runs":    {base: has(indexed), candidate: inPair(scanned, growing("invoices", 200, analysed)), want: invoices},
		"analysed on both sides":   {base: has(growing("invoices", 200, analysed)), candidate: has(growing("invoices", 200, analysed))},
		"analysed while small":     {base: has(indexed), candidate: has(growing("invoices", 200, analysed)), isNote: true},
		"analysed, an index less":  {base: has(indexed), candidate: has(growing("invoices", 200, analysed, func(t *result.Table) { t.Indexes = 1 })), want: invoices},
		"analysed and large":       {base: has(indexed), candidate: has(growing("invoices", 200, analysed, func(t *result.Table) { t.SeqRows *= 5 })), want: invoices},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := gatetest.Gated(t, 1, c.base, c.candidate)
			wantNew(t, r, c.want)
			notes := notesOf(r)
			if r.Status != gate.Pass || strings.Contains(notes, "may have ignored an index") != c.isNote {
				t.Errorf("%s, with the notes\n%s", headlineOf(r), notes)
			}
		})
	}
}

func TestNewFindings(t *testing.T) {
	t.Parallel()
	warns := func(codes ...string) func(*gatetest.Service) {
		return func(s *gatetest.Service) { s.Warnings = codes }
	}
	prefetch := warns(result.CodeUnlimitedPrefetch)
	for name, c := range map[string]struct {
		both, change func(*gatetest.Service)
		status       gate.Status
		want         string
	}{
		"a pass":        {nil, prefetch, gate.Pass, "unlimited-prefetch"},
		"beside a cost": {nil, func(s *gatetest.Service) { prefetch(s); gatetest.NPlusOne(s) }, gate.Fail, "unlimited-prefetch"},
		"on both sides": {prefetch, nil, gate.Pass, ""},
		"in one run": {nil, func(s *gatetest.Service) {
			if s.Pair == 1 {
				prefetch(s)
			}
		}, gate.Pass, ""},
		"many": {has(growing("inbox", 0)), func(s *gatetest.Service) {
			prefetch(s)
			has(growing("a", 200), growing("b", 200), growing("c", 200), growing("d", 200))(s)
		}, gate.Pass, "unlimited-prefetch, sequential scan of `a`, sequential scan of `b`, sequential scan of `c` and 1 more"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := gatetest.Gated(t, 1, c.both, c.change)
			wantNew(t, r, c.want)
			if r.Status != c.status {
				t.Errorf("%s, want %s", headlineOf(r), c.status)
			}
		})
	}
}

func TestNewFindings_leaveOutTheReason(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*result.Result)
		status gate.Status
		want   string
	}{
		"an unsafe diagnosis": {func(r *result.Result) { warn(r, result.CodeAutoAck, "no acks") }, gate.Fail, "unlimited-prefetch"},
		"the cause of a loss": {func(r *result.Result) {
			gatetest.Loses(r)
			r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: result.CodeAckedWithoutEffect, What: "acked"})
		}, gate.Broken, "unlimited-prefetch"},
		"the base is of another build": {func(r *result.Result) { r.Run.Revision = "later" }, gate.Pass, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := must.Get(gated(t, gate.Gate{}, func(s compare.Step, r *result.Result) error {
				if s.Side == compare.B {
					c.change(r)
					warn(r, result.CodeUnlimitedPrefetch, "no limit")
				}
				return nil
			}))(t)
			wantNew(t, r, c.want)
			if r.Status != c.status {
				t.Errorf("%s, want %s", headlineOf(r), c.status)
			}
		})
	}
}

func TestJump(t *testing.T) {
	t.Parallel()
	const cause = "shop: regression; `select … from outbox for update skip locked` now touches 400 blocks per call, was 5, and Latency p1 is worse by "
	polls := func(handler, calls, blocksPerCall float64) func(*gatetest.Service) {
		return func(s *gatetest.Service) {
			calls := calls * float64(1+s.Pair%2) // as on a busy machine
			s.Handler = handler
			s.Statements = s.Statements[:2]
			s.Runs(gatetest.SQLOutbox, calls, calls*blocksPerCall, 40*calls)
		}
	}
	for name, c := range map[string]struct {
		change  func(*gatetest.Service)
		status  gate.Status
		isCause bool
	}{
		"a slower poll":    {polls(0.04, 0.5, 400), gate.Fail, true},
		"the same latency": {polls(0.02, 0.5, 400), gate.Pass, false},
		"the same poll":    {polls(0.04, 0.5, 5), gate.Fail, false},
		"more polls":       {polls(0.04, 5, 5), gate.Fail, false},
		"larger batches":   {polls(0.04, 0.05, 50), gate.Fail, false},
	} {
		r := gatetest.Gated(t, 1, polls(0.02, 0.5, 5), c.change)
		headline := documentOf(r).Headline
		if r.Status != c.status || strings.Contains(headline, "outbox") != c.isCause {
			t.Errorf("%s: %s", name, headline)
		}
		if unchecked := regexp.MustCompile(`not checked: .*Blocks.*`).FindString(notesOf(r)); c.isCause && (!strings.HasPrefix(headline, cause) || unchecked != "") {
			t.Errorf("%s: %s; not checked: %s", name, headline, unchecked)
		}
	}
}
