package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/tools/lab/evidence"
)

// records holds the measurements by benchmark name.
type records map[string]*record

// measureAll measures the benchmarks, except those whose peer (an external tool) or its broker is
// unavailable, or whose rate is too high for the machine.
func measureAll(ctx context.Context, o options, all []benchmark, pairs int) (records, error) {
	current, err := newRecord(ctx)
	if err != nil {
		return nil, err
	}
	var available []*benchmark
	for i := range all {
		if all[i].skipReason() == "" {
			available = append(available, &all[i])
		}
	}
	measured := records{}
	if len(available) == 0 {
		return measured, nil
	}

	_, err = withinBudget(ctx, o, available, (*benchmark).String, func(ctx context.Context, b *benchmark) (*record, error) {
		r, err := b.measure(ctx, o, current, max(1, int(cmp.Or(b.roundsPerPair, 1)*float64(pairs))))
		if err == nil {
			measured[b.name] = r
		} else if b.leftOut = b.tooFast(ctx, err); b.leftOut == "" {
			return nil, err
		}
		return r, nil
	})
	return measured, err
}

// tableOf returns the rows of the benchmarks. The caption names the dates, machine and builds; rows
// from another machine or other server versions get a footnote.
func tableOf(all []benchmark, measured records) (string, error) {
	setup := measured.commonSetup()
	notes := ""
	servers := []string(nil)
	marks := map[string]string{setup: ""} // footnote mark by setup, none for the common one; a footnote is named after its first benchmark
	lines := [][]string{{"measure", "result (95 % interval)", evidence.TargetColumn, "medians of both sides", "pairs", "name"}}
	for _, b := range all {
		r := measured[b.name]
		if r == nil {
			lines = append(lines, b.skippedRows(cmp.Or(b.skipReason(), "it was not measured"))...)
			continue
		}
		_, recordSetup := r.dateAndSetup()
		mark, hasMark := marks[recordSetup]
		if !hasMark {
			mark = "[^" + b.name + "]"
			marks[recordSetup] = mark
			notes += "\n" + mark + ": " + r.Measured + "\n"
		}
		for _, row := range b.rows {
			cells, err := row.cells(r.Rounds)
			if err != nil {
				return "", fmt.Errorf("%s: %w", b.name, err)
			}
			cells[0] += mark
			lines = append(lines, append(cells, strconv.Itoa(len(r.Rounds)), b.name))
		}
		if r.Server != "" && !slices.Contains(servers, r.Server) {
			servers = append(servers, r.Server)
		}
	}
	caption := measured.caption(setup)
	if servers != nil {
		caption += " Other brokers: " + format.List(servers) + "."
	}
	return evidence.Table(caption, lines) + notes, nil
}

// dateAndSetup splits r.Measured into the date and the setup: the CPU count and the server
// versions.
func (r *record) dateAndSetup() (date, setup string) {
	text, _, _ := strings.Cut(strings.TrimPrefix(r.Measured, "Measured on "), ": ")
	date, setup, _ = strings.Cut(text, " with ")
	return date, setup
}

// commonSetup returns the setup that the most records share.
func (rs records) commonSetup() (common string) {
	count := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(rs)) {
		_, setup := rs[name].dateAndSetup()
		if count[setup]++; count[setup] > count[common] {
			common = setup
		}
	}
	return common
}

// caption says when, and with which builds, the records with a setup were measured.
func (rs records) caption(setup string) string {
	var dates, builds []string
	for _, r := range rs {
		if date, recordSetup := r.dateAndSetup(); recordSetup == setup {
			dates = append(dates, date)
			builds = append(builds, r.Program)
		}
	}
	if len(dates) == 0 {
		return ""
	}

	when := "on " + dates[0]
	if first, last := slices.Min(dates), slices.Max(dates); first != last {
		when = "from " + first + " to " + last
	}
	slices.Sort(builds)
	return fmt.Sprintf("Measured %s with %s: %s.", when, setup, format.List(slices.Compact(builds)))
}
