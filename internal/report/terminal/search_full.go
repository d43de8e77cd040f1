package terminal

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// Search writes the whole result of a search as text, without the next commands.
func Search(w io.Writer, r search.Report) error {
	switch r := r.(type) {
	case search.RateReport:
		return rateSearch(w, r)
	case search.OutageReport:
		return outageSearch(w, r)
	default:
		return fmt.Errorf("%T is not the report of a search", r)
	}
}

// rateSearch writes the result with a table of the tested rates.
func rateSearch(w io.Writer, r search.RateReport) error {
	head := append([]string{"offered/s", "goodput/s", "end-to-end p50", "p95", "p99"}, table.ClassHeads(r.Rates)...)
	rows := [][]string{append(head, "runs", "bottleneck")}
	outcomes := []string{"outcome"}
	for _, p := range r.Rates {
		row := append([]string{result.NumberText(p.Rate)}, table.RateCells(p, "-")...)
		row = append(row, table.ClassCells(r.Rates, p, "-")...)
		rows = append(rows, append(row, strconv.Itoa(len(p.Dirs)), table.Bottleneck(p.Bottleneck)))
		outcomes = append(outcomes, search.Rate{}.VerdictText(search.Probe{Holds: p.Holds, Because: p.Because}))
	}
	return writeSearch(w, &r.Summary, outcomeTable(rows, outcomes))
}

// outageSearch writes the result with a table of the tested outages, and one of the loads if there are
// several. Loads without runs are omitted.
func outageSearch(w io.Writer, r search.OutageReport) error {
	rows := [][]string{{"load", "outage", "bottleneck"}}
	outcomes := []string{"outcome"}
	loads := [][]string{loadHeader}
	for _, load := range r.Loads {
		for _, p := range load.ShortestFirst() {
			rows = append(rows, []string{format.Rate(load.Rate), result.DurationText(p.Outage), table.Bottleneck(p.Bottleneck)})
			outcomes = append(outcomes, search.Outage{}.VerdictText(search.Probe{
				Holds:                 p.Holds,
				Because:               p.Because,
				RecoverySeconds:       p.RecoverySeconds,
				RemainingDrainSeconds: p.RemainingDrainSeconds,
			}))
		}
		if len(load.Probes) > 0 {
			loads = append(loads, loadCells(load))
		}
	}
	tables := outcomeTable(rows, outcomes)
	if len(loads) > 2 {
		tables += "\n" + strings.Join(alignTable(loads), "\n") + "\n"
	}
	return writeSearch(w, &r.Summary, tables)
}

func writeSearch(w io.Writer, s *search.Summary, tables string) error {
	var b strings.Builder
	fmt.Fprintln(&b, result.Plain(s.Headline))
	for _, line := range s.Details {
		fmt.Fprintf(&b, "  %s\n", result.Plain(line))
	}
	b.WriteString(tables)
	writeList(&b, "Notes", s.Notes)
	_, err := io.WriteString(w, b.String())
	return err
}

// outcomeTable formats a table after a blank line, with the outcomes as its last column,
// left-aligned. It returns "" if there is only the header.
func outcomeTable(rows [][]string, outcomes []string) string {
	if len(rows) == 1 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\n")
	for i, line := range alignTable(rows) {
		fmt.Fprintf(&b, "%s  %s\n", line, result.Plain(outcomes[i]))
	}
	return b.String()
}

var loadHeader = []string{"load", "survived", "failed", "runs"}

// loadCells returns the load's row under loadHeader.
func loadCells(l search.LoadReport) []string {
	survived := "-"
	if l.Survived > 0 {
		survived = result.DurationText(l.Survived)
	}
	return []string{format.Rate(l.Rate), survived, table.OrDash(l.Missed, result.DurationText), strconv.Itoa(len(l.Probes))}
}
