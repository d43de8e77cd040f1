package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"spillway/internal/analysis/stats"
)

// row is a line of a benchmark's table: a figure, or the ratio or difference of two, with its
// target.
type row struct {
	label   string
	key     string // key of the figure in a round; its last word is the unit
	baseKey string // key of the baseline figure, by which the figure is divided; "" for none
	minus   bool   // subtract the baseline instead of dividing by it
	wanted  string // atLeast, atMost, or "" without a bound
	bound   float64
	digits  int // decimal places

	// summary reduces the values of all rounds; nil means the median. The unfavourable end of its
	// interval must meet the bound.
	summary    func([]float64) stats.Interval
	noInterval bool // grade the summarised value alone, even if its interval includes the bound
	needRounds int  // minimum number of rounds needed for a grade; 0 means minRounds
}

const (
	atLeast = "at least"
	atMost  = "at most"
	// minRounds is the sample size that a 95 % interval of the median needs: with five values, even
	// the full range covers the median in only 94 % of cases.
	minRounds = 6
)

func mean(values []float64) stats.Interval     { return stats.Bootstrap(values, stats.Mean) }
func smallest(values []float64) stats.Interval { return stats.Exactly(slices.Min(values)) }
func largest(values []float64) stats.Interval  { return stats.Exactly(slices.Max(values)) }

var errNoFigure = errors.New("was not measured")

// cells returns the row for the table.
func (r *row) cells(rounds []round) ([]string, error) {
	value, err := r.value(rounds)
	if err != nil {
		return nil, err
	}
	sides := ""
	if r.baseKey != "" {
		sides = formatAmount(stats.Median(valuesOf(rounds, r.key)), r.key) + ", " + formatAmount(stats.Median(valuesOf(rounds, r.baseKey)), r.baseKey)
	}
	return []string{r.label, r.resultCell(value, len(rounds)), r.targetCell(value, len(rounds)), sides}, nil
}

// value summarises all rounds. In a comparison, a side that measured zero is an error, not a win
// for the other.
func (r *row) value(rounds []round) (stats.Interval, error) {
	var values []float64
	for _, t := range rounds {
		x, measured := t[r.key]
		if !measured {
			return stats.Interval{}, fmt.Errorf("%s %w", r.key, errNoFigure)
		}
		if r.baseKey != "" {
			if x <= 0 || t[r.baseKey] <= 0 {
				return stats.Interval{}, fmt.Errorf("%s or %s %w", r.key, r.baseKey, errNoFigure)
			}
			x = r.compare(x, t[r.baseKey])
		}
		values = append(values, x)
	}
	if r.summary != nil {
		return r.summary(values), nil
	}
	return stats.MedianInterval(values), nil
}

func (r *row) compare(ours, against float64) float64 {
	if r.minus {
		return ours - against
	}
	return ours / against
}

func (r *row) resultCell(value stats.Interval, rounds int) string {
	number := func(x float64) string { return strconv.FormatFloat(x, 'f', r.digits, 64) }
	text := r.withUnit(number(value.Mid))
	if rounds >= minRounds && value.Low != value.High {
		text += fmt.Sprintf(" (%s to %s)", number(value.Low), number(value.High))
	}
	return text
}

// targetCell returns the cell with the row's target and its grade, or "-" if the row has no target.
func (r *row) targetCell(value stats.Interval, rounds int) string {
	isWholeIntervalMet := r.meets(value.Low) && r.meets(value.High)
	switch {
	case r.wanted == "":
		return "-"
	case rounds < cmp.Or(r.needRounds, minRounds):
		return r.targetText() + ": too few pairs"
	case r.noInterval || !r.meets(value.Mid) || isWholeIntervalMet:
		return r.targetText() + ": " + grade(r.meets(value.Mid))
	default:
		return r.targetText() + ": " + undecided
	}
}

// targetText formats the target.
func (r *row) targetText() string {
	return r.wanted + " " + r.withUnit(strconv.FormatFloat(r.bound, 'f', -1, 64))
}

func (r *row) meets(x float64) bool {
	if r.wanted == atLeast {
		return x >= r.bound
	}
	return x <= r.bound
}

func (r *row) withUnit(number string) string {
	if r.baseKey != "" && !r.minus {
		return number + "x"
	}
	return number + " " + unitOf(r.key)
}

func unitOf(figure string) string { return figure[strings.LastIndex(figure, " ")+1:] }

// formatAmount formats a value with the unit of its figure's key.
func formatAmount(x float64, figure string) string {
	digits := 0
	if x < 100 {
		digits = 1
	}
	return message.NewPrinter(language.English).Sprintf("%.*f %s", digits, x, unitOf(figure))
}
