// Package compare holds the results of some runs against those of others: by how much each measure differs, within which bounds,
// and whether chance alone could have done it. It reads results and runs nothing.
//
// Invariants: a run that is invalid or was interrupted is left out, and said to be; one that broke a guarantee is never forgotten; a
// measure that some run lacks is not compared; what cannot be told apart is never called the same, only undecided.
package compare

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

var (
	// ErrNoUsableRuns is returned when every run of a side is invalid, or the other run of its pair is.
	ErrNoUsableRuns = errors.New("has no run whose measurement can be trusted")
	// ErrNoPairs is returned when two sides that should be pairs have different numbers of runs.
	ErrNoPairs = errors.New("are no pairs")
	// ErrSameRun is returned when a run is there more than once.
	ErrSameRun = errors.New("a run says nothing against itself; give the folders of other runs")
)

// Options say what is compared, and how.
type Options struct {
	Metrics   []Metric
	IfPresent bool // leave out metrics that no run has; otherwise such a one is a row without data
	Paired    bool // the k-th run of each side were made next to each other
}

// Comparison is side B against side A.
type Comparison struct {
	A, B         Side // the runs that were used
	Broken       []Breach
	Paired       bool
	Rows         []Row
	Absent       []string     // metrics that were left out since no run has them
	Settings     []Difference // between the profiles
	Environments []Difference // between machines and servers
	Warnings     []string

	pairs []int // of pairs, the number of each that was used, from 0
}

// Breach is a run that broke a guarantee. Of pairs it may be one that was not used, since the other run was invalid.
type Breach struct {
	Side string
	Run  *result.Result
}

// Row is one metric.
type Row struct {
	Metric Metric
	A, B   float64        // medians
	Ratio  stats.Interval // B / A: the median of the ratios of all pairs, or of each run to each where there are no pairs
	Ratios []float64      // B / A of each pair; nil where there are none
	P      float64        // that chance does as much, corrected for the number of metrics of its kind: times, or counts
	Noise  float64        // by how much Ratio strays from 1 when nothing has changed, 0.02 for 2 %
	NoData string         // why there is nothing to compare, "" when there is; the other fields are then 0

	ValuesA, ValuesB []float64    // of each run
	SplitA, SplitB   *stats.Parts // the two groups into which the runs of a side fall; nil when they do not
}

// Change is what a row says.
type Change string

// The verdicts. Undecided is the empty one, so that a forgotten row decides nothing.
const (
	Undecided Change = ""
	Better    Change = "better"
	Worse     Change = "worse"
	More      Change = "more" // of what is neither better nor worse
	Less      Change = "less"
)

// Change says whether B is better or worse, when both the interval and the corrected test speak for a difference.
func (r Row) Change() Change {
	more := r.Ratio.Mid > 1
	switch direction := r.Metric.Direction(); {
	case r.NoData != "" || r.P >= stats.Alpha || !r.Ratio.Excludes(1):
		return Undecided
	case direction == Neither && more:
		return More
	case direction == Neither:
		return Less
	case more == (direction == MoreIsBetter):
		return Better
	default:
		return Worse
	}
}

// FewestPairs is how many pairs Mean needs.
const FewestPairs = 4

// Mean returns bounds of the mean of all possible ratios of pairs, by Student's t on their logarithms: it lies below low with one chance, and above
// high with the other. They tell after a few pairs what is plain; Ratio and P, which go by order, need more. Too few pairs, ratios without a size and
// ratios that are all the same, so that nobody knows how they stray, have infinite bounds, unless none has changed at all.
func (r Row) Mean(below, above float64) (low, high float64) {
	logs := make([]float64, len(r.Ratios))
	for i, ratio := range r.Ratios {
		logs[i] = math.Log(ratio)
		if math.IsInf(logs[i], 0) {
			return 0, math.Inf(1)
		}
	}
	if len(logs) < FewestPairs {
		return 0, math.Inf(1)
	}
	low, high = stats.MeanBounds(logs, below, above)
	if low == high && low != 0 {
		return 0, math.Inf(1)
	}
	return math.Exp(low), math.Exp(high)
}

// Of compares b with a. Its errors are ErrNoPairs, ErrSameRun and ErrNoUsableRuns. With them comes a comparison without rows, which has the broken
// guarantees.
func Of(a, b Side, o Options) (*Comparison, error) {
	c := &Comparison{A: a, B: b, Paired: o.Paired, Settings: Settings(a.Runs, b.Runs), Environments: environments(a.Runs, b.Runs)}
	c.noteBroken()
	if err := sameRun(a, b); err != nil {
		return c, err
	}
	if o.Paired && len(a.Runs) != len(b.Runs) {
		err := fmt.Errorf("%d runs of %s and %d of %s %w", len(a.Runs), a.Name, len(b.Runs), b.Name, ErrNoPairs)
		c.Warnings = append(c.Warnings, err.Error())
		return c, err
	}
	if err := c.leaveOutInvalid(); err != nil {
		return c, err
	}
	for _, m := range o.Metrics {
		if row, present := c.row(m); present || !o.IfPresent {
			c.Rows = append(c.Rows, row)
		} else {
			c.Absent = append(c.Absent, m.Path)
		}
	}
	c.correct()
	c.warn()
	return c, nil
}

// sameRun finds a run that is there twice, as copies and links of folders bring it about.
func sameRun(a, b Side) error {
	sides := map[string]string{}
	for _, s := range []Side{a, b} {
		for _, r := range s.Runs {
			if in, there := sides[r.Run.ID]; there && r.Run.ID != "" {
				return fmt.Errorf("run %s is in %s and again in %s: %w", r.Run.ID, in, s.Name, ErrSameRun)
			}
			sides[r.Run.ID] = s.Name
		}
	}
	return nil
}

// noteBroken keeps the runs that broke a guarantee, whatever is left out later.
func (c *Comparison) noteBroken() {
	for _, s := range []Side{c.A, c.B} {
		before := len(c.Broken)
		for _, r := range s.Runs {
			if r.BrokeGuarantee() {
				c.Broken = append(c.Broken, Breach{s.Name, r})
			}
		}
		if broken := len(c.Broken) - before; broken > 0 {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%d of %d runs of %s broke a guarantee: see the findings in their result.json", broken, len(s.Runs), s.Name))
		}
	}
}

// Broke reports whether a run of a side broke a guarantee.
func (c *Comparison) Broke(side Side) bool {
	return slices.ContainsFunc(c.Broken, func(b Breach) bool { return b.Side == side.Name })
}

// leaveOutInvalid drops the runs that measured nothing to be trusted; of pairs, both.
func (c *Comparison) leaveOutInvalid() error {
	a, b := c.A.Runs, c.B.Runs
	c.A.Runs, c.B.Runs = nil, nil
	for i, r := range a {
		if r.Measured() && (!c.Paired || b[i].Measured()) {
			c.A.Runs, c.pairs = append(c.A.Runs, r), append(c.pairs, i)
		}
	}
	for i, r := range b {
		if r.Measured() && (!c.Paired || a[i].Measured()) {
			c.B.Runs = append(c.B.Runs, r)
		}
	}
	why := "they are invalid or were interrupted"
	if c.Paired {
		why = "they, or the other runs of their pairs, are invalid or were interrupted"
	}
	for _, s := range []struct {
		side Side
		all  int
	}{{c.A, len(a)}, {c.B, len(b)}} {
		if len(s.side.Runs) == 0 {
			return fmt.Errorf("%s %w", s.side.Name, ErrNoUsableRuns)
		}
		if out := s.all - len(s.side.Runs); out > 0 {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%d of %d runs of %s are left out: %s", out, s.all, s.side.Name, why))
		}
	}
	return nil
}

// row compares one metric, and reports whether any run has it.
func (c *Comparison) row(m Metric) (row Row, present bool) {
	row.Metric = m
	a, missingA := m.Values(c.A.Runs)
	b, missingB := m.Values(c.B.Runs)
	switch {
	case missingA > 0:
		row.NoData = fmt.Sprintf("no samples in %d of %d runs of %s", missingA, len(c.A.Runs), c.A.Name)
	case missingB > 0:
		row.NoData = fmt.Sprintf("no samples in %d of %d runs of %s", missingB, len(c.B.Runs), c.B.Name)
	default:
		row = c.RowOf(m, a, b)
	}
	return row, len(a)+len(b) > 0
}

// RowOf compares values, one for each run of both sides. Its P is not corrected for other metrics.
func (c *Comparison) RowOf(m Metric, a, b []float64) Row {
	row := Row{Metric: m, A: stats.Median(a), B: stats.Median(b), ValuesA: a, ValuesB: b, SplitA: stats.Split(a), SplitB: stats.Split(b)}
	c.estimate(&row, a, b)
	return row
}

// defaultPairs is what Noise is told for when there are fewer pairs: of four it would be so large that nothing could be too slow.
const defaultPairs = 10

// estimate fills in the ratio, the p before correction, and the noise.
func (c *Comparison) estimate(row *Row, a, b []float64) {
	least := slices.Max(slices.Concat(a, b)) / negligible
	if !c.Paired {
		row.Ratio, row.P, row.Noise = stats.RatioInterval(a, b), stats.MannWhitney(a, b), stats.Noise(atLeast(least, a), len(a), len(b))
		return
	}
	differences := make([]float64, len(a))
	for i := range a {
		row.Ratios, differences[i] = append(row.Ratios, stats.Ratio(a[i], b[i])), b[i]-a[i]
	}
	row.Ratio, row.P = stats.MedianInterval(row.Ratios), stats.SignTest(differences)
	row.Noise = stats.PairedNoise(alike(c.pairs, atLeast(least, a), atLeast(least, b)), max(defaultPairs, len(a)))
}

// negligible is how many times less than the largest value of either side is as good as nothing, when noise is measured: a count that is 0
// in one run and 1 in the next strays without end, unless others are in the thousands.
const negligible = 1000

func atLeast(least float64, values []float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = max(least, v)
	}
	return out
}

// alike returns the ratios of neighbouring runs of one side. Pairs are run in the order A B, B A, A B and so on, so that next to
// every second pair the same side runs twice: that is a comparison of A with itself for nothing. Where a pair was left out, those
// around it are no neighbours.
func alike(pairs []int, a, b []float64) (out []float64) {
	for i := range len(pairs) - 1 {
		if pairs[i+1] != pairs[i]+1 {
			continue
		}
		side := b
		if pairs[i]%2 == 1 {
			side = a
		}
		out = append(out, stats.Ratio(side[i], side[i+1]))
	}
	return out
}

// correct corrects the p of all rows for the number of those of their kind. Times and counts are two questions: what a neighbour does to the
// machine shows in the times, and a count that is looked at beside them makes none of them less certain.
func (c *Comparison) correct() {
	for _, counted := range []bool{false, true} {
		var of []*Row
		for i := range c.Rows {
			if row := &c.Rows[i]; row.NoData == "" && row.Metric.Counted == counted {
				of = append(of, row)
			}
		}
		p := make([]float64, len(of))
		for i, row := range of {
			p[i] = row.P
		}
		for i, corrected := range stats.Holm(p) {
			of[i].P = corrected
		}
	}
}

// most returns the number of rows of the kind that has more.
func (c *Comparison) most() int {
	counted := 0
	for _, row := range c.Rows {
		if row.Metric.Counted {
			counted++
		}
	}
	return max(counted, len(c.Rows)-counted)
}

// Level returns how often the bounds of Ratio are right, 0.95 or more; 0 when there are too few runs for any.
func (c *Comparison) Level() float64 {
	if c.Paired {
		return stats.MedianLevel(len(c.A.Runs))
	}
	return stats.RatioLevel(len(c.A.Runs), len(c.B.Runs))
}
