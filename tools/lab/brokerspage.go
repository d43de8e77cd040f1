package main

import (
	"cmp"
	_ "embed" // the text of the page
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
)

//go:embed brokers.tmpl
var brokersText string

// brokersFile has the study between the marks named brokers.
var brokersFile = filepath.Join("docs", "reference", "brokers.md")

// page renders the study. It claims no difference or mistake that the runs do not prove.
func (s *study) page() (string, error) {
	text, err := template.New("").Parse(brokersText)
	if err != nil {
		return "", err
	}
	table, notes := s.table()
	var b strings.Builder
	err = text.Execute(&b, map[string]any{
		"Brokers": format.List(namesOf(s.brokers)), "Absent": format.List(s.absent), "Runs": result.RunsText(s.rounds), "Account": s.account(),
		"Table": evidence.Table(s.caption(), table), "Notes": notes, "Leased": format.List(s.slowToNoticeKill()), "Early": format.List(s.confirmingEarly()),
		"Command": poisonMessage.command(s.brokers[len(s.brokers)-1]), "Mistakes": s.mistakes(),
	})
	return b.String(), err
}

// cellsOf returns the cells of a scenario in broker order, or none if it was not selected.
func (s *study) cellsOf(c *scenario) (cells []*cell) {
	for _, b := range s.brokers {
		for _, candidate := range s.cells {
			if candidate.scenario == c && candidate.broker == b {
				cells = append(cells, candidate)
			}
		}
	}
	return cells
}

// table has a row for each scenario with a comparable result. The notes say why a broker is missing
// from one.
func (s *study) table() (rows [][]string, notes []string) {
	rows = [][]string{append([]string{""}, namesOf(s.brokers)...)}
	for _, c := range tableScenarios() {
		cells := s.cellsOf(c)
		if !isComparable(cells) {
			continue
		}
		row := []string{fmt.Sprintf("[%s](../../%s%s.yaml): %s", c.event, brokerProfiles, c.file, c.label)}
		best := leaders(cells)
		for _, brokerCell := range cells {
			text := medianAndRange(brokerCell.values(&c.figure), s.rounds, c.figure.text)
			if slices.Contains(best, brokerCell) {
				text = "**" + text + "**"
			}
			row = append(row, text)
			if brokerCell.skipReason != "" {
				notes = append(notes, brokerCell.skipReason)
			}
		}
		rows = append(rows, row)
	}
	slices.Sort(notes)
	return rows, slices.Compact(notes)
}

// isComparable reports whether at least two brokers have values, and not all values are 0. If all
// are, the load did not provoke what the scenario is meant to show.
func isComparable(cells []*cell) bool {
	measured := 0
	nonzero := false
	for _, c := range cells {
		values := c.values(&c.figure)
		measured += min(1, len(values))
		nonzero = nonzero || slices.ContainsFunc(values, func(x float64) bool { return x != 0 })
	}
	return measured > 1 && nonzero
}

// leaders returns the cells whose runs were all better than every run of the other cells. It returns
// none if there is no such gap, or runs are missing.
func leaders(cells []*cell) []*cell {
	figures := map[*cell][]float64{}
	order := []*cell(nil)
	for _, c := range cells {
		if c.profile == nil {
			continue
		}
		values := c.values(&c.figure)
		if len(values) < comparisonRounds {
			return nil
		}
		for i := range values {
			values[i] *= c.figure.sign // so that lower is better
		}
		figures[c] = values
		order = append(order, c)
	}
	figuresOf := func(some []*cell) (all []float64) {
		for _, c := range some {
			all = append(all, figures[c]...)
		}
		return all
	}
	slices.SortStableFunc(order, func(a, b *cell) int { return cmp.Compare(slices.Max(figures[a]), slices.Max(figures[b])) })
	for n := 1; n < len(order); n++ {
		if allBelow(figuresOf(order[:n]), figuresOf(order[n:])) {
			return order[:n]
		}
	}
	return nil
}

// account returns text for the page on the messages that were lost, left queued or applied twice in
// the table's runs, by broker.
func (s *study) account() string {
	var wrong []string
	for _, b := range s.brokers {
		var n, lostCount, queued, doubled int64
		for _, c := range s.cells {
			if c.broker != b || !slices.Contains(tableScenarios(), c.scenario) {
				continue
			}
			for _, r := range c.runs {
				n++
				lostCount += r.Messages.Lost
				doubled += r.Messages.DuplicateEffects
				if c.profile.Expect.Queued != nil {
					queued += r.Messages.QueuedAtEnd
				}
			}
		}
		if lostCount+queued+doubled > 0 {
			wrong = append(wrong, fmt.Sprintf("In %d runs, %s lost %d messages, left %d queued, and had %d duplicate effects.", n, b.name, lostCount, queued, doubled))
		}
	}
	if wrong == nil {
		return "No run of the table lost a message, left one queued, or had a duplicate effect."
	}
	return strings.Join(wrong, " ")
}

// slowToNoticeKill returns the brokers on which a killed worker's messages waited for over 4 s in every run.
// These brokers notice a dead worker only after three missed heartbeats, which are 2 s apart in
// this study.
func (s *study) slowToNoticeKill() (names []string) {
	for _, c := range s.cellsOf(&workerKilled) {
		if values := c.values(&maxSojourn); len(values) > 0 && slices.Min(values) > 4 {
			names = append(names, c.broker.name)
		}
	}
	return names
}

// confirmingEarly returns the brokers that confirm messages before writing them to disk. Emulators are
// omitted.
func (s *study) confirmingEarly() (names []string) {
	for _, b := range s.brokers {
		if b.emulator == "" && slices.ContainsFunc(s.cells, func(c *cell) bool {
			return c.broker == b && slices.ContainsFunc(c.runs, func(r *result.Result) bool {
				synced := r.Environment.Broker.Synced
				return synced != nil && !*synced
			})
		}) {
			names = append(names, b.name)
		}
	}
	return names
}

// caption returns the caption with date, machine and servers.
func (s *study) caption() string {
	var days, machines, servers, databases, programs []string
	note := func(all *[]string, text string) {
		if !slices.Contains(*all, text) {
			*all = append(*all, text)
		}
	}
	all := 0
	busy := 0
	for _, c := range s.cells {
		for _, r := range c.runs {
			all++
			if slices.ContainsFunc(r.Findings, result.Finding.IsHostIssue) {
				busy++
			}
			note(&days, r.Run.StartedAt.UTC().Format(time.DateOnly))
			note(&machines, fmt.Sprintf("%d CPUs", r.Environment.Host.CPUs))
			note(&servers, strings.TrimSpace(cmp.Or(c.broker.emulator, c.broker.name)+" "+versionOf(&c.broker, r)))
			note(&databases, "PostgreSQL "+r.Environment.Postgres.Version)
			note(&programs, "spillway "+r.Run.Version+" ("+r.Run.Revision+")")
		}
	}
	slices.Sort(days)
	text := fmt.Sprintf("Measured on %s with %s, %s.", format.List(days), format.List(machines), format.List(slices.Concat(servers, databases, programs)))
	if busy > 0 {
		text += fmt.Sprintf(" In %d of %d runs, the machine was too busy for exact times.", busy, all)
	}
	return text
}

// versionOf returns the version that the broker reports, or "" for an emulator. For some brokers it
// is the version of the protocol, not of the server.
func versionOf(b *brokerKind, r *result.Result) string {
	if b.emulator != "" {
		return ""
	}
	return r.Environment.Broker.Version
}

func namesOf(brokers []brokerKind) (names []string) {
	for _, b := range brokers {
		names = append(names, b.name)
	}
	return names
}
