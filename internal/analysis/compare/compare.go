package compare

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

var (
	// ErrNoUsableRuns is returned when every run of a side is invalid or paired with an invalid
	// run.
	ErrNoUsableRuns = errors.New("has no valid run")
	// ErrNoPairs is returned for a paired comparison of sides with different numbers of runs.
	ErrNoPairs = errors.New("cannot be paired")
	// ErrSameRun is returned when a run occurs more than once.
	ErrSameRun = errors.New("a run cannot be compared with itself; specify the directories of different runs")
)

// Options configures a comparison.
type Options struct {
	Metrics    []Metric
	OmitAbsent bool       // omit metrics that no run has, instead of adding a row without data
	Paired     bool       // the k-th runs of both sides ran back to back
	Measures   MeasureUse // whether to also show or test a run's headline metrics, such as the oldest age
}

// Comparison compares side B with side A.
type Comparison struct {
	A, B         Side             // the runs that were used
	AllA, AllB   []*result.Result // all runs, including the excluded ones
	Broken       []Breach
	Paired       bool
	Measures     []Row        // of the headline metrics; see Options.Measures
	Rows         []Row        // of Options.Metrics
	Absent       []string     // metrics omitted because no run has them
	Settings     []Difference // differences between the profiles
	Environments []Difference // differences between the machines and servers
	Warnings     Warnings

	usedPairs      []int // 0-based indices of the pairs that were used
	measuresTested bool  // Measures are tested for significance, not just shown
}

// Breach is a run that broke a guarantee. It may have been excluded because the other run of its
// pair was invalid.
type Breach struct {
	Side string
	Run  *result.Result
}

// Row is the comparison of one metric.
type Row struct {
	Metric Metric
	A, B   float64        // medians
	Ratio  stats.Interval // B / A: the median over pairs, or over all combinations if unpaired
	Ratios []float64      // B / A of each pair; nil if unpaired
	P      float64        // p-value, adjusted for multiple comparisons; see adjustPValues
	Noise  float64        // how far Ratio may deviate from 1 by chance, judging by runs of the same side; 0.02 is 2 %
	NoData string         // why there is nothing to compare; if set, the numbers are 0

	LacksCommonEnd bool // it has no data because of Comparison.EndDifference

	ValuesA, ValuesB []float64    // one per run
	ModesA, ModesB   *stats.Modes // the two groups of a side's values; nil unless they are bimodal
}

// Change is the verdict on one metric.
type Change string

// Verdicts. The zero value is Undecided, so that an unset row decides nothing.
const (
	Undecided Change = ""
	Better    Change = "better"
	Worse     Change = "worse"
	More      Change = "more" // for a metric without a preferred direction
	Less      Change = "less"
)

// Change returns the verdict on B. It is Undecided unless both the interval and the adjusted
// p-value show a difference.
func (r Row) Change() Change {
	more := r.Ratio.Mid > 1
	switch direction := r.Metric.Direction(); {
	case r.NoData != "" || r.P >= stats.Alpha || !r.Ratio.Excludes(1):
		return Undecided
	case direction == Neither && more:
		return More
	case direction == Neither:
		return Less
	case direction == MoreIsBetter && more:
		return Better
	case direction == LessIsBetter && !more:
		return Better
	default:
		return Worse
	}
}

// MinMeanPairs is the number of pairs that Row.MeanBounds needs.
const MinMeanPairs = 4

// MeanBounds returns confidence bounds for the geometric mean of the pairs' ratios, by Student's t on
// their logarithms. riskBelow and riskAbove are the probabilities that the true mean is below low
// and above high. The bounds detect a large change after a few pairs, whereas the rank-based Ratio
// and P need more.
//
// The bounds are 0 and infinity if there are too few pairs, if a ratio is 0 or infinite, or if all
// ratios are equal, which leaves the variance unknown. Ratios that are all exactly 1 give bounds of
// 1.
func (r Row) MeanBounds(riskBelow, riskAbove float64) (low, high float64) {
	logs := make([]float64, len(r.Ratios))
	for i, ratio := range r.Ratios {
		logs[i] = math.Log(ratio)
		if math.IsInf(logs[i], 0) {
			return 0, math.Inf(1)
		}
	}
	if len(logs) < MinMeanPairs {
		return 0, math.Inf(1)
	}
	low, high = stats.MeanBounds(logs, riskBelow, riskAbove)
	if low == high && low != 0 { // the ratios are all equal, but not 1, whose logarithm is 0
		return 0, math.Inf(1)
	}
	return math.Exp(low), math.Exp(high)
}

// Of compares b with a. Errors wrap ErrNoPairs, ErrSameRun or ErrNoUsableRuns. On error it still
// returns a comparison, without rows but with the broken guarantees.
func Of(a, b Side, o Options) (*Comparison, error) {
	c := &Comparison{
		A: a, B: b, AllA: a.Runs, AllB: b.Runs, Paired: o.Paired,
		Settings: SettingDifferences(a.Runs, b.Runs), Environments: environmentDifferences(a.Runs, b.Runs),
	}
	c.recordBroken()
	// Warn if other work on the machine has invalidated a run.
	if busy := c.Busy(); busy.Invalid > 0 && busy.Noisy > 0 { // Notes is empty without a noisy run
		c.Warnings.Addf(OfBusyMachine, "%s", busy.Notes()[0])
	}
	if err := checkDistinctRuns(a, b); err != nil {
		return c, err
	}
	if o.Paired && len(a.Runs) != len(b.Runs) {
		err := fmt.Errorf("%d runs of %s and %d of %s %w", len(a.Runs), a.Name, len(b.Runs), b.Name, ErrNoPairs)
		c.Warnings.Addf(OfResults, "%v", err)
		return c, err
	}
	if err := c.excludeInvalid(); err != nil {
		return c, err
	}
	for _, m := range o.Metrics {
		if row, present := c.compareMetric(m); present || !o.OmitAbsent {
			c.Rows = append(c.Rows, row)
		} else {
			c.Absent = append(c.Absent, m.Path)
		}
	}
	c.adjustPValues()
	c.addMeasures(o.Measures)
	c.addWarnings()
	return c, nil
}

// checkDistinctRuns returns an error if a run occurs twice, as happens with copied or linked
// directories.
func checkDistinctRuns(a, b Side) error {
	sides := map[string]string{}
	for _, s := range []Side{a, b} {
		for _, r := range s.Runs {
			if in, seen := sides[r.Run.ID]; seen && r.Run.ID != "" {
				return fmt.Errorf("run %s is in %s and again in %s: %w", r.Run.ID, in, s.Name, ErrSameRun)
			}
			sides[r.Run.ID] = s.Name
		}
	}
	return nil
}

// recordBroken records the runs that broke a guarantee, before any run is excluded.
func (c *Comparison) recordBroken() {
	for _, s := range []Side{c.A, c.B} {
		before := len(c.Broken)
		for _, r := range s.Runs {
			if r.BrokeGuarantee() {
				c.Broken = append(c.Broken, Breach{s.Name, r})
			}
		}
		if broken := len(c.Broken) - before; broken > 0 {
			c.Warnings.Addf(OfResults, "%d of %d runs of %s broke a guarantee: see the findings in their result.json",
				broken, len(s.Runs), s.Name)
		}
	}
}

// BrokeGuarantee reports whether a run of a side broke a guarantee.
func (c *Comparison) BrokeGuarantee(side Side) bool {
	return slices.ContainsFunc(c.Broken, func(b Breach) bool { return b.Side == side.Name })
}

// excludeInvalid drops invalid runs. In a paired comparison it drops the whole pair.
func (c *Comparison) excludeInvalid() error {
	c.A.Runs = nil
	c.B.Runs = nil
	for i, r := range c.AllA {
		partnerIsInvalid := c.Paired && !c.AllB[i].Measured()
		if r.Measured() && !partnerIsInvalid {
			c.A.Runs = append(c.A.Runs, r)
			c.usedPairs = append(c.usedPairs, i)
		}
	}
	for i, r := range c.AllB {
		partnerIsInvalid := c.Paired && !c.AllA[i].Measured()
		if r.Measured() && !partnerIsInvalid {
			c.B.Runs = append(c.B.Runs, r)
		}
	}
	if err := c.CheckUsable(); err != nil {
		return err
	}
	why := "they are invalid or were interrupted"
	if c.Paired {
		why = "they, or the other runs of their pairs, are invalid or were interrupted"
	}
	warn := func(side Side, total int) {
		if excluded := total - len(side.Runs); excluded > 0 {
			c.Warnings.Addf(OfResults, "%d of %d runs of %s are excluded: %s", excluded, total, side.Name, why)
		}
	}
	warn(c.A, len(c.AllA))
	warn(c.B, len(c.AllB))
	return nil
}

// CheckUsable returns an error that wraps ErrNoUsableRuns if a side has no run left. It names the
// side whose own runs are invalid, not the one that was excluded with them.
func (c *Comparison) CheckUsable() error {
	for _, s := range []Side{{c.A.Name, c.AllA}, {c.B.Name, c.AllB}} {
		if slices.ContainsFunc(s.Runs, (*result.Result).Measured) {
			continue
		}
		if len(s.Runs) > 0 && s.Runs[0].Verdict == result.Interrupted {
			return fmt.Errorf("%s %w: run %s was interrupted", s.Name, ErrNoUsableRuns, s.Runs[0].Run.ID)
		}
		if len(s.Runs) > 0 && describe.FirstError(s.Runs[0]) != "" {
			return fmt.Errorf("%s %w: %s", s.Name, ErrNoUsableRuns, describe.FirstError(s.Runs[0]))
		}
		return fmt.Errorf("%s %w", s.Name, ErrNoUsableRuns)
	}
	if len(c.A.Runs) == 0 { // both sides have valid runs, but never in the same pair
		return fmt.Errorf("%s %w in a pair with a valid run of %s", c.A.Name, ErrNoUsableRuns, c.B.Name)
	}
	return nil
}

// compareMetric compares one metric, and reports whether any run has it, or had too few samples for it.
func (c *Comparison) compareMetric(m Metric) (row Row, present bool) {
	row.Metric = m
	a, missingA := m.Values(c.A.Runs)
	b, missingB := m.Values(c.B.Runs)
	switch {
	case missingA > 0:
		row.NoData = fmt.Sprintf("no samples in %d of %d runs of %s", missingA, len(c.A.Runs), c.A.Name)
	case missingB > 0:
		row.NoData = fmt.Sprintf("no samples in %d of %d runs of %s", missingB, len(c.B.Runs), c.B.Name)
	case c.LacksCommonEnd(m.Path):
		row = RowWithoutCommonEnd(m)
	default:
		row = c.RowOf(m, a, b)
	}
	isUnknown := slices.ContainsFunc(c.B.Runs, func(r *result.Result) bool { return r.IsUnknownPercentile(m.Path) })
	return row, len(a)+len(b) > 0 || isUnknown
}

// RowOf compares the per-run values of both sides. Its P is not adjusted for multiple comparisons.
func (c *Comparison) RowOf(m Metric, a, b []float64) Row {
	row := Row{
		Metric:  m,
		A:       stats.Median(a),
		B:       stats.Median(b),
		ValuesA: a,
		ValuesB: b,
		ModesA:  stats.Split(a),
		ModesB:  stats.Split(b),
	}
	c.estimateChange(&row, a, b)
	return row
}

// PairedRow is like RowOf for the values of consecutive pairs, which need not be those of a Comparison.
func PairedRow(m Metric, a, b []float64) Row {
	c := Comparison{Paired: true}
	for i := range a {
		c.usedPairs = append(c.usedPairs, i)
	}
	return c.RowOf(m, a, b)
}

// minNoisePairs is the number of pairs that Row.Noise assumes if there are fewer. The noise of four
// pairs would be so large that no regression could exceed it.
const minNoisePairs = 10

// estimateChange fills in the ratio, the unadjusted p-value and the noise.
func (c *Comparison) estimateChange(row *Row, a, b []float64) {
	floor := slices.Max(slices.Concat(a, b)) / noiseFloorDivisor
	if !c.Paired {
		row.Ratio = stats.RatioInterval(a, b)
		row.P = stats.MannWhitney(a, b)
		row.Noise = stats.Noise(raiseToFloor(floor, a), len(a), len(b))
		return
	}
	differences := make([]float64, len(a))
	for i := range a {
		row.Ratios = append(row.Ratios, stats.Ratio(a[i], b[i]))
		differences[i] = b[i] - a[i]
	}
	row.Ratio = stats.MedianInterval(row.Ratios)
	row.P = stats.SignTest(differences)
	row.Noise = stats.PairedNoise(controlRatios(c.usedPairs, raiseToFloor(floor, a), raiseToFloor(floor, b)), max(minNoisePairs, len(a)))
}

// noiseFloorDivisor sets the floor for noise estimation: values are raised to at least the largest one
// divided by it. Otherwise a count that is 0 in one run and 1 in the next would have infinite
// noise, even if the other side is in the thousands.
const noiseFloorDivisor = 1000

func raiseToFloor(floor float64, values []float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = max(floor, v)
	}
	return out
}

// controlRatios returns the ratios of adjacent runs of the same side, which differ only by noise.
// Pairs run in the order A B, B A, A B, so each boundary between pairs has two such runs. The pairs
// before and after an excluded one are not adjacent.
func controlRatios(pairs []int, a, b []float64) (out []float64) {
	for i := range len(pairs) - 1 {
		if pairs[i+1] != pairs[i]+1 {
			continue
		}
		side := b
		if pairs[i]%2 == 1 { // this pair ran B A, and the next one starts with A
			side = a
		}
		out = append(out, stats.Ratio(side[i], side[i+1]))
	}
	return out
}

// adjustPValues adjusts the p-values for multiple comparisons, within each family of metrics; see testFamily.
func (c *Comparison) adjustPValues() {
	for kind := range testFamilyCount {
		var family []*Row
		for i := range c.Rows {
			if row := &c.Rows[i]; row.NoData == "" && row.Metric.testFamily() == kind {
				family = append(family, row)
			}
		}
		adjustFamily(family)
	}
}

func adjustFamily(family []*Row) {
	p := make([]float64, len(family))
	for i, row := range family {
		p[i] = row.P
	}
	for i, adjusted := range stats.Holm(p) {
		family[i].P = adjusted
	}
}

// familySize returns the number of rows in the largest family.
func (c *Comparison) familySize() int {
	metrics := make([]Metric, len(c.Rows))
	for i, row := range c.Rows {
		metrics[i] = row.Metric
	}
	return largestFamily(metrics)
}

// ConfidenceLevel returns the confidence level of the rows' intervals: at least 0.95, or 0 if there
// are too few runs.
func (c *Comparison) ConfidenceLevel() float64 {
	if c.Paired {
		return stats.MedianLevel(len(c.A.Runs))
	}
	return stats.RatioLevel(len(c.A.Runs), len(c.B.Runs))
}
