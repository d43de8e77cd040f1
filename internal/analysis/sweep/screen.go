package sweep

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Limits of a screen's table.
const (
	minCellsShown = 4
	maxAxisColumn = 3 // with more axes, their values share one column
)

// Screen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func (r *Report) Screen(columns int) result.Screen {
	rows, optional := r.screenTable()
	outcome, _ := r.Outcome()
	s := result.Screen{Verdict: r.Verdict(), Headline: result.Clip(r.Conclusion(), format.MaxClause), Fields: format.Table(rows, minCellsShown, columns, optional...)}
	if r.Broken() {
		s.Headline += "; a run BROKE A GUARANTEE"
	}
	s.Fields = append(s.Fields, format.List("Gave up", 2, r.givingUpText()))
	s.Fields = append(s.Fields, r.finalFields()...)
	s.Fields = append(s.Fields, format.List("Worse in", 1, r.tradeOffs()...))
	s.Fields = append(s.Fields, r.Busy().Fields(outcome == Undecided || r.TooBusy())...)
	unchecked := compare.Unchecked(r.results...)
	if r.LeftOut > 0 {
		unchecked = append(unchecked, result.RunsText(r.LeftOut)+" beyond --budget")
	}
	s.Fields = append(s.Fields, format.List("Not checked", 2, unchecked...), format.List("Notes", 2, append(r.screenNotes(), compare.ShortenedNotes(r.results)...)...), format.List("Time scale", 2, r.RealTime))
	return s
}

// Busy returns what the runs show of a busy machine.
func (r *Report) Busy() compare.Busy { return compare.BusyOf(r.results...) }

// TooBusy reports whether runs that the machine invalidated may be why nothing is recommended.
func (r *Report) TooBusy() bool {
	outcome, _ := r.Outcome()
	return r.Busy().Invalid > 0 && outcome != Recommended && !r.Broken()
}

// screenTable returns the cells, best first, with their main objectives. optional lists the columns
// that a narrow table does without.
func (r *Report) screenTable() (rows [][]string, optional []int) {
	head := append([]string{"cell"}, oneColumn(r.shortKeys())...)
	var shown []int
	for k, o := range r.Scored() {
		if o.column != "" {
			optional, head, shown = slices.Insert(optional, 0, len(head)), append(head, o.column), append(shown, k)
		}
	}
	if len(shown) == 0 {
		return nil, nil
	}
	retries := r.Rows[0].Retries != nil
	if retries {
		costs := max(0, len(optional)-2) // those after goodput and latency matter less than the recovery
		optional = slices.Insert(optional, costs, len(head))
		head = append(head, "recovery", "parked")
	}
	rows = [][]string{append(head, "outcome")}
	for _, i := range r.ranked() {
		row := &r.Rows[i]
		cells := append([]string{strconv.Itoa(i + 1)}, oneColumn(r.values(row.Cell))...)
		for _, k := range shown {
			cells = append(cells, orDash(row.Medians[k], r.Objectives[k].Text))
		}
		if retries {
			cells = append(cells, orDash(row.Retries.Recovery, result.DurationText), orDash(row.Retries.Parked, result.NumberText))
		}
		rows = append(rows, append(cells, r.standing(i)))
	}
	return rows, optional
}

func oneColumn(values []string) []string {
	if len(values) > maxAxisColumn {
		return []string{strings.Join(values, " ")}
	}
	return values
}

// shortKeys returns the last word of each axis's key, or the keys if two of those are the same.
func (r *Report) shortKeys() (short []string) {
	var keys []string
	for _, a := range r.Axes {
		keys, short = append(keys, a.Key), append(short, a.Key[strings.LastIndex(a.Key, ".")+1:])
	}
	if len(slices.Compact(slices.Sorted(slices.Values(short)))) < len(keys) {
		return keys
	}
	return short
}

// ranked returns the indices of the cells: the finalists, the other eligible settings by score, the
// rest, and last the settings that gave up, by how many messages. A cell that broke another
// guarantee comes first, so that a full screen shows it.
func (r *Report) ranked() (order []int) {
	options := r.options()
	slices.SortStableFunc(options, func(a, b option) int { return cmp.Compare(a.loss, b.loss) })
	for _, o := range options {
		order = append(order, o.rows...)
	}
	for i := range r.Rows {
		if !slices.Contains(order, i) {
			order = append(order, i)
		}
	}
	places := make([]int, len(r.Rows))
	for i := range places {
		places[i] = slices.Index([]string{finalist, recommended, brokeGuarantee}, r.standing(i))
	}
	givenUp := r.mostGivenUp()
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(givenUp[a], givenUp[b]), cmp.Compare(places[b], places[a]))
	})
	return order
}

// Standings that move a cell to the top of the table.
const (
	brokeGuarantee = "broken"
	recommended    = "recommended"
	finalist       = "finalist"
)

// standing describes what became of a cell, or returns "" for one that merely lost.
func (r *Report) standing(cell int) string {
	row, c := &r.Rows[cell], r.Choice
	switch {
	case row.Broken:
		return brokeGuarantee
	case row.gaveUp():
		return "gave up"
	case row.failed:
		return "failed"
	case row.Runs == 0:
		return "no valid run"
	case slices.Contains(row.Medians, nil):
		return "no samples"
	case !row.Eligible:
		return "loss unknown"
	case c == nil:
		return ""
	case r.IsRecommended(cell):
		return recommended
	case c.RunnerUp != nil && (cell == c.Best || cell == *c.RunnerUp):
		return finalist
	default:
		return ""
	}
}

// finalFields describes the final by the numbers of its cells, which the table explains.
func (r *Report) finalFields() []result.Field {
	c := r.Choice
	switch {
	case c == nil || c.RunnerUp == nil:
		return nil
	case c.Final == nil:
		return []result.Field{format.List("Final", 2, "not run, so the order of the finalists may be chance")}
	case c.Final.Pairs == 0:
		return []result.Field{format.List("Final", 2, "no valid pair of runs, so the order of the finalists may be chance")}
	}
	text := r.finalText(fmt.Sprintf("cell %d", c.Best+1), fmt.Sprintf("cell %d", *c.RunnerUp+1), "")
	rows := []result.Field{format.List("Final", 3, text)}
	if tie := c.Final.Tie; tie != nil {
		why := "neither is cheaper, so the one listed first wins"
		if tie.Because != "" {
			why = "the cheaper one wins: " + tie.Because
		}
		rows = append(rows, format.List("Tie", 2, why))
	}
	return rows
}

// tradeOffs returns the objectives in which the recommended setting is behind the best.
func (r *Report) tradeOffs() (out []string) {
	if outcome, cell := r.Outcome(); outcome == Recommended {
		for k, regret := range r.optionOf(cell).regrets {
			if o := r.Objectives[k]; !o.withinTolerance(regret) {
				out = append(out, fmt.Sprintf("%s, by a factor of %.3g", o.Title(), regret))
			}
		}
	}
	return out
}

// screenNotes returns the warnings of the final, and why cells are not eligible. A reason is given
// once, with the first cell that has it.
func (r *Report) screenNotes() (out []string) {
	if c := r.Choice; c != nil && c.Final != nil {
		out = compare.MainWarnings(c.Final.Warnings)
	}
	seen := map[string]bool{string(result.Fail) + ": " + r.commonFailure(): true} // it is in the headline
	order := r.ranked()
	broken := slices.DeleteFunc(slices.Clone(order), func(i int) bool { return !r.Rows[i].Broken }) // their rows may be cut off
	for _, i := range slices.Concat(broken, order) {
		if row := &r.Rows[i]; !row.Eligible && !row.tooBusy && (row.failed || !row.gaveUp()) && len(row.Notes) > 0 && !seen[row.Notes[0]] {
			seen[row.Notes[0]] = true
			out = append(out, fmt.Sprintf("cell %d: %s", i+1, row.Notes[0]))
		}
	}
	return format.AllNames(out)
}
