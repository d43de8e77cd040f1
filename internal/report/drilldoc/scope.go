package drilldoc

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// addScope says what a pass covers, and names the rest.
func addScope(s *document.Section, drills []drill.Result) {
	compared := comparisonOf(drills)
	s.Note(document.Essential, "Covered", compared.covered())
	s.Note(document.Essential, "Not compared", compared.omissions()...)

	for _, c := range drill.Unchecked(drills) {
		s.Note(document.Essential, "Not checked", result.CheckWords(c.Name)+": "+c.Evidence)
	}

	var codes []string
	for i := range drills {
		for _, f := range drills[i].Warnings {
			if !slices.Contains(codes, f.Code) {
				codes = append(codes, f.Code)
				s.Note(document.Essential, "Warning", f.Message()+" ("+drills[i].Title+")")
			}
		}
	}
}

// comparison is what the drills that passed have compared with their reference runs.
type comparison struct {
	tables    []string
	counted   []string // the effects outside PostgreSQL
	isOfRows  bool     // a drill compared the final rows, and not each write
	omitted   []string
	tolerance float64 // the largest for times, in seconds
}

func comparisonOf(drills []drill.Result) (c comparison) {
	for i := range drills {
		o := &drills[i]
		if o.Status != drill.Pass {
			continue
		}

		c.tables = union(c.tables, o.Tables)
		if len(o.Counted) > len(c.counted) {
			c.counted = o.Counted
		}
		if o.Equal != nil {
			c.isOfRows = true
			c.omitted = union(c.omitted, o.Equal.Omitted)
			c.tolerance = max(c.tolerance, o.Equal.TimeToleranceSeconds)
		}
	}
	return c
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// covered names the tables and the other effects. It returns "" without tables.
func (c comparison) covered() string {
	if len(c.tables) == 0 {
		return ""
	}

	writes := "the writes to "
	if c.isOfRows {
		writes = "the final rows of "
	}
	writes += strings.Join(c.tables, ", ")
	if c.tolerance > 0 {
		writes += fmt.Sprintf(" (times within %.0f s)", c.tolerance)
	}

	if c.counted == nil {
		return writes + "; effects outside PostgreSQL are not seen"
	}
	return writes + ", and " + strings.Join(c.counted, " and ") + "; other effects are not seen"
}

func (c comparison) omissions() (texts []string) {
	varying := slices.DeleteFunc(slices.Clone(c.omitted), func(name string) bool { return name == result.OmittedLateEvents })
	if len(varying) > 0 {
		texts = append(texts, "what differs in every run: "+strings.Join(varying, ", "))
	}
	if len(varying) < len(c.omitted) {
		texts = append(texts, "late events were skipped, as service.late_events allows")
	}
	return texts
}

// addCoverage counts how often random drills have combined each kind of fault with each setting.
func addCoverage(s *document.Section, c *drill.CoverageTable) {
	t := document.Table{Head: append([]string{"fault"}, c.Settings...), Hint: "Only drills that passed or failed are counted."}
	tested := 0
	for _, fault := range c.Faults {
		row := []string{fault.Kind}
		for _, setting := range c.Settings {
			row = append(row, strconv.Itoa(fault.Counts[setting]))
			tested += min(1, fault.Counts[setting])
		}
		t.AddRow(row...)
	}

	s.Note(document.Essential, "Covered", fmt.Sprintf("%d of %d pairs of a fault and a setting", tested, len(c.Faults)*len(c.Settings)))
	s.Add(t)
}
