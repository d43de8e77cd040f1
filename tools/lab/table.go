package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/tools/lab/evidence"
)

// records are what was measured, by benchmark.
type records map[string]*record

// measureAll measures benchmarks, but for those that lack something.
func measureAll(ctx context.Context, o options, all []benchmark, pairs int) (records, error) {
	now, err := newRecord(ctx)
	if err != nil {
		return nil, err
	}
	measured := records{}
	for _, b := range all {
		if b.missing() != "" {
			continue
		}
		if measured[b.name], err = b.measure(ctx, o, now, max(1, int(cmp.Or(b.times, 1)*float64(pairs)))); err != nil {
			return nil, err
		}
	}
	return measured, nil
}

// tableOf returns the rows of benchmarks. Its caption is that of most of them, and the others have a footnote.
func tableOf(all []benchmark, measured records) (string, error) {
	caption, notes, servers := measured.caption(), "", []string(nil)
	named := map[string]string{caption: ""} // footnotes by their texts. Each has the name of its first benchmark, which no other table on the page has
	lines := [][]string{{"measure", "result (95 % interval)", "target", "the two sides", "pairs", "name"}}
	for _, b := range all {
		r := measured[b.name]
		if r == nil {
			lines = append(lines, b.leftOut(cmp.Or(b.missing(), "it was not measured"))...)
			continue
		}
		mark, known := named[r.Measured]
		if !known {
			mark = "[^" + b.name + "]"
			named[r.Measured] = mark
			notes += "\n" + mark + ": " + r.Measured + "\n"
		}
		for _, row := range b.rows {
			cells, err := row.cells(r.Turns)
			if err != nil {
				return "", fmt.Errorf("%s: %w", b.name, err)
			}
			cells[0] += mark
			lines = append(lines, append(cells, strconv.Itoa(len(r.Turns)), b.name))
		}
		if r.Server != "" && !slices.Contains(servers, r.Server) {
			servers = append(servers, r.Server)
		}
	}
	if servers != nil {
		caption += " Other brokers: " + enumerate(servers) + "."
	}
	return evidence.Table(caption, lines) + notes, nil
}

// caption returns when most of the records were measured, and on what.
func (m records) caption() string {
	count := map[string]int{}
	for _, r := range m {
		count[r.Measured]++
	}
	var all []string
	for text := range count {
		all = append(all, text)
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(count[b]-count[a], strings.Compare(a, b)) })
	if len(all) == 0 {
		return ""
	}
	return all[0]
}
