package gate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/analysis/history"
	"spillway/internal/result"
)

// storedBaseline is the base of a gate that names no commit. Its ratios already include all earlier changes.
const storedBaseline = "baseline"

// HistoryEntry returns the gate's row for a history: its metrics, the four measures, the capacity, and each scenario's
// headroom. The error says why a gate has none.
func (r *Report) HistoryEntry() (history.Entry, error) {
	c := r.Comparison
	if c == nil || len(c.Rows) == 0 || len(c.B.Runs) == 0 {
		return history.Entry{}, errors.New("the gate has no valid pairs")
	}

	var paths []string
	for _, row := range c.Rows {
		if row.NoData != "" {
			return history.Entry{}, fmt.Errorf("%s has %s", row.Metric.Path, row.NoData)
		}
		paths = append(paths, row.Metric.Path)
	}
	for _, m := range result.Measures(slices.Concat(c.A.Runs, c.B.Runs)...) {
		if !slices.Contains(paths, m.Path) {
			paths = append(paths, m.Path)
		}
	}

	last := slices.MaxFunc(c.B.Runs, func(a, b *result.Result) int { return a.Run.FinishedAt.Compare(b.Run.FinishedAt) }).Run
	return history.Entry{
		Time:     last.FinishedAt,
		Revision: cmp.Or(r.Revision, last.Revision),
		Status:   string(r.Status),
		Base:     cmp.Or(r.BaseRevision, storedBaseline),
		Figures:  r.Answer("").historyFigures(paths),
	}, nil
}

func (a *Answer) historyFigures(paths []string) (figures []history.Figure) {
	for _, path := range paths {
		f := history.Figure{Name: path}
		if i := slices.IndexFunc(a.Metrics, func(m MetricAnswer) bool { return m.Metric == path }); i >= 0 {
			m := a.Metrics[i]
			f.Value = m.B
			f.Limit = ratioOf(m.Limit, m.A)
			if m.Change != nil {
				f.Ratio = new(1 + *m.Change)
			}
		}
		figures = append(figures, f)
	}

	limit := new(1 - maxCapacityLoss)
	switch c, s := a.Capacity, a.Simulated; {
	case c != nil:
		figures = append(figures, history.Figure{Name: history.Capacity, Value: result.Number(c.B), Ratio: result.Number(1 - c.Loss), Limit: limit})
	case s != nil:
		figures = append(figures, history.Figure{Name: history.Capacity, Value: s.Change.Capacity, Ratio: ratioOf(s.Change.Capacity, s.Base.Capacity), Limit: limit})
	}
	for _, s := range a.Scenarios {
		name := history.HeadroomPrefix + s.Name
		figures = append(figures, history.Figure{Name: name, Value: s.Change.Headroom, Ratio: ratioOf(s.Change.Headroom, s.Base.Headroom), Limit: limit})
	}
	return figures
}

func ratioOf(x, base *float64) *float64 {
	if x == nil || base == nil {
		return nil
	}
	return result.Number(*x / *base)
}
