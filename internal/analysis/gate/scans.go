package gate

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// This file finds the growing tables that only the candidate scans sequentially. Such a scan costs
// little in a short run, and more with each message in production.

const (
	minScanPairs = 2
	minScans     = 10 // in a run; building an index scans a table, too
	// minScanRows is the number of rows that a scan must read on average. A check that a table exists
	// reads one.
	minScanRows = 3
	// A table grows with the messages if it gains minRowsAdded rows, and one for every messagesPerRow.
	minRowsAdded   = 10
	messagesPerRow = 20
	// Scans count as new if the candidate makes newScanFactor times as many per message as the baseline. A few
	// scans by a timer of the baseline thus do not hide them.
	newScanFactor = 10
	// smallTableRows is about the size below which the planner prefers a scan to a unique index,
	// with the default costs of PostgreSQL 18. It takes a table of unknown size for ten pages, and
	// uses the index.
	smallTableRows = 500
	maxTableName   = 40 // runes
)

// checkScan starts the name of each check of a new scan.
const checkScan = "sequential scan of "

// newScans returns a check for each growing table that only the candidate scans. None affects the verdict.
func newScans(c *compare.Comparison) (checks []Check) {
	runs := pairsWith(c, func(r *result.Result) (float64, bool) { return 0, r.Work != nil && r.Work.Tables != nil })
	if len(runs.candidate) < minScanPairs {
		return nil
	}
	vanished := vanishedTables(runs)
	for _, t := range runs.candidate[0].Work.Tables {
		now := tableIn(runs.candidate, t.Name)
		if slices.ContainsFunc(now, func(u tableUse) bool { return !u.growsWithMessages() || !u.isScanned() }) {
			continue
		}
		was := tableIn(runs.baseline, t.Name)
		renamed := slices.IndexFunc(vanished, func(old tableUses) bool { return old.scannedLike(now) })
		switch {
		case was.scannedLike(now):
		case was.isUnused() && renamed >= 0: // the baseline scanned it too, under its old name
			vanished = slices.Delete(vanished, renamed, renamed+1)
		default:
			checks = append(checks, scanCheck(was, now))
		}
	}
	return checks
}

// scanCheck describes a new scan. It is only a note if the table may have a suitable index.
func scanCheck(was, now tableUses) Check {
	name := checkScan + "`" + result.Abridged(strings.ReplaceAll(now[0].Name, "`", "'"), maxTableName) + "`"
	var perMessage, rowsPerScan []float64
	for _, u := range now {
		perMessage = append(perMessage, u.scansPerMessage())
		rowsPerScan = append(rowsPerScan, float64(u.SeqRows)/float64(u.SeqScans))
	}
	check := Check{Name: name, Status: Info, Final: true}
	check.Reason = fmt.Sprintf("%s per message, of %s rows each, and the table grows with the messages",
		result.NumberText(stats.Median(perMessage)), roundedCountText(stats.Median(rowsPerScan)))
	hasFewerIndexes := now[0].Indexes < was[0].Indexes
	if !hasFewerIndexes && now.mayIgnoreIndex() {
		check.Reason += "; the planner may have ignored an index of so small a table, so give it more rows in setup.sql"
		return check
	}
	check.Reason += "; check that an index serves the query"
	check.isDiagnosis = true
	check.newFinding = name
	return check
}

// vanishedTables returns the growing tables that only the baseline uses. The change may have
// renamed them.
func vanishedTables(runs pairedRuns) (vanished []tableUses) {
	for _, t := range runs.baseline[0].Work.Tables {
		if was := tableIn(runs.baseline, t.Name); was[0].growsWithMessages() && tableIn(runs.candidate, t.Name).isUnused() {
			vanished = append(vanished, was)
		}
	}
	return vanished
}

// tableUse is a table in one run. It has no name if the run does not list the table.
type tableUse struct {
	result.Table

	messages int64
}

func (u tableUse) growsWithMessages() bool {
	return u.RowsAdded >= max(minRowsAdded, u.messages/messagesPerRow)
}

func (u tableUse) isScanned() bool {
	return u.SeqScans >= minScans && u.SeqRows >= minScanRows*u.SeqScans
}

func (u tableUse) scansPerMessage() float64 { return float64(u.SeqScans) / float64(max(1, u.messages)) }

// tableUses is a table in each run of a side.
type tableUses []tableUse

func tableIn(runs []*result.Result, name string) (uses tableUses) {
	for _, r := range runs {
		tables := r.Work.Tables
		use := tableUse{messages: r.Messages.Offered}
		if i := slices.IndexFunc(tables, func(t result.Table) bool { return t.Name == name }); i >= 0 {
			use.Table = tables[i]
		} else if len(tables) == result.MaxTables { // a table that was cut off may have as many scans as the last one
			use.SeqScans = tables[len(tables)-1].SeqScans
		}
		uses = append(uses, use)
	}
	return uses
}

// mayIgnoreIndex reports whether, in every run, the table had an index and PostgreSQL's planner
// knew it to be small. The planner learns that from an automatic ANALYZE, which only some runs
// happen to get.
func (uses tableUses) mayIgnoreIndex() bool {
	return !slices.ContainsFunc(uses, func(u tableUse) bool {
		return u.Indexes == 0 || !u.SizeKnown || u.SeqRows >= smallTableRows*u.SeqScans
	})
}

func (uses tableUses) isUnused() bool {
	return !slices.ContainsFunc(uses, func(u tableUse) bool { return u.Name != "" })
}

// scannedLike reports whether the baseline scans the table about as often as the candidate. uses
// are the baseline's, and now are the candidate's. Scans in a minority of the baseline's runs do
// not count if the planner may just have ignored an index there.
func (uses tableUses) scannedLike(now tableUses) bool {
	fewest := now[0].scansPerMessage()
	for _, u := range now {
		fewest = min(fewest, u.scansPerMessage())
	}
	var scanning tableUses
	for _, u := range uses {
		if newScanFactor*u.scansPerMessage() > fewest {
			scanning = append(scanning, u)
		}
	}
	return 2*len(scanning) >= len(uses) || !scanning.mayIgnoreIndex()
}
