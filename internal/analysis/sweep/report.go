package sweep

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Schema is the version of a Report's JSON format.
const Schema = "spillway.sweep/1"

// Report is the result of a sweep.
type Report struct {
	Schema     string           `json:"schema"`
	Command    string           `json:"command"`
	Dir        string           `json:"directory"` // directory of all runs
	Name       string           `json:"name"`      // name of the profile
	Axes       []profile.Axis   `json:"axes"`
	Adjusted   []Adjusted       `json:"adjusted"`
	NeverActed []IdleKey        `json:"never_acted"`
	Repeat     int              `json:"repeat"`
	Measures   []result.Measure `json:"measures"`   // the four main metrics, such as oldest age; may be fewer, or null
	Objectives ObjectiveList    `json:"objectives"` // only those with samples in some run
	Rows       []Row            `json:"cells"`
	LeftOut    int              `json:"runs_left_out"` // runs skipped for lack of budget
	Choice     *Choice          `json:"choice"`        // null if no cell is eligible
	RealTime   string           `json:"real_time"`     // the retry delays in production, as a sentence; "" unless the profile scales time
	Next       []series.Next    `json:"next"`
	Reused     series.Reused    `json:"reused,omitzero"`
	// CurrentOutage is like Row.Outage, for the profile without the varied values.
	CurrentOutage *SurvivedOutage `json:"current_outage,omitempty"`

	Limited []LimitedMetric        `json:"limited,omitempty"` // the metrics that the profile's thresholds limit
	Given   []format.SettingChange `json:"given,omitempty"`   // each --set that is a setting of the system
	Current []Current              `json:"current,omitempty"`
	Loads   []string               `json:"loads,omitempty"`  // the distinct loads of the runs, in words
	Faults  []string               `json:"faults,omitempty"` // the same for their faults
	// Arrivals has the distinct values of profile.Load.ArrivalProcess of the runs with a schedule.
	Arrivals []string `json:"arrivals,omitempty"`

	Machine    compare.Busy `json:"machine"`
	Unchecked  []string     `json:"unchecked,omitempty"`   // the checks that a run could not make
	MayBeIdle  []IdleKey    `json:"may_be_idle,omitempty"` // the varied keys of which the runs cannot show whether they acted
	EarlyNotes []string     `json:"ended_early,omitempty"` // see compare.ShortenedNotes
	// UnscaledTimers are the varied keys that kept their length in shortened runs, which therefore cannot rank their values.
	UnscaledTimers []string `json:"unscaled_timers,omitempty"`

	Results   []*result.Result   `json:"-"` // of all runs, the final's too; nil in a report that was read
	runs      [][]*result.Result // the same, by cell
	finalDirs map[int][]string   // directories of the final's runs, by cell

	freshBroker bool // see Series.FreshBroker
}

// Row holds the results of one cell.
type Row struct {
	Cell      Cell       `json:"values"`     // value index per axis
	Runs      int        `json:"runs"`       // number of valid runs, the final's included
	NoisyRuns int        `json:"noisy_runs"` // those of them whose timings are noisy; see compare.Busy
	Measures  []*float64 `json:"measures"`   // median of each of Report.Measures; null without samples
	Medians   []*float64 `json:"medians"`    // per objective; null without samples
	Eligible  bool       `json:"eligible"`   // the cell may be recommended
	Broken    bool       `json:"guarantee_broken"`
	// GivenUp is the most valid messages that one run lost or parked, the final included. It is null
	// if none is known and loss was not checked.
	GivenUp *int64 `json:"given_up"`
	// Outvoted means that only an outvoted run gave up, so that GivenUp does not count against the
	// cell.
	Outvoted bool `json:"given_up_outvoted,omitempty"`
	// WhyParked has the cause and the fix for the parked messages of the run that GivenUp counts, or is "".
	WhyParked string   `json:"why_parked,omitempty"`
	Problems  []Note   `json:"problems,omitempty"` // in its runs
	Notes     []string `json:"notes"`              // the same in words; see sweepdoc.WriteNotes
	// Failures has the first error of each failed run, as Notes do.
	Failures []string `json:"failures,omitempty"`
	// Unused are the varied and adjusted keys that are no part of the cell's setting: they never
	// acted, or the setting turns their feature off.
	Unused []string `json:"unused_keys,omitempty"`
	// ParetoOptimal is set if no other cell of the same condition is better in one objective
	// without being worse in another.
	ParetoOptimal bool               `json:"unbeaten"`
	Dir           string             `json:"directory"`        // directory of its runs, relative to that of the sweep
	Retries       *Retries           `json:"retries"`          // null unless the sweep varies retries, or has a fault
	Outage        *SurvivedOutage    `json:"outage,omitempty"` // only if the settings change the retries or the breaker
	Bottleneck    *result.Bottleneck `json:"bottleneck"`       // from the first run that names a bottleneck; null if none does

	// LatencyOfAll is the p99 of all valid messages. It is null if all were handled, so that Medians has it.
	LatencyOfAll *result.Bounds `json:"latency_p99_of_all_seconds,omitempty"`
	RunDirs      []string       `json:"run_directories,omitempty"` // relative to that of the sweep, the final's last

	Failed    bool `json:"failed,omitempty"`    // a run failed the profile's checks or broke a guarantee
	Undecided bool `json:"undecided,omitempty"` // it counts as failed only because a threshold is undecided
	TooBusy   bool `json:"too_busy,omitempty"`  // the machine invalidated all its runs

	servicePrefetch int       // as a user's service set it; 0 if it is unknown or unlimited
	lossUnknown     bool      // a run could not check for loss
	Regrets         []float64 `json:"-"` // per objective, the factor by which the cell is worse than the best of the same condition
}

// NewReport builds a report from the runs of each cell. A cell without runs counts as skipped. behind
// marks the cells that were deliberately not repeated (see Report.Behind), and may be nil.
func NewReport(name string, axes []profile.Axis, repeat int, cells []Cell, runs [][]*result.Result, behind []bool) *Report {
	r := &Report{
		Schema:  Schema,
		Command: "sweep",
		Next:    []series.Next{},
		Name:    name,
		Axes:    profile.RedactedAxes(axes),
		Repeat:  repeat,
		Results: slices.Concat(runs...),
	}
	r.Objectives = objectivesOf(runs)
	r.Adjusted = []Adjusted{}
	r.finalDirs = map[int][]string{}
	for i, cell := range cells {
		r.Rows = append(r.Rows, Row{Cell: cell, Dir: CellDir(i), Notes: []string{}})
		r.runs = append(r.runs, slices.Clone(runs[i]))
	}
	r.addConditions()
	r.computeFigures()
	r.findUnusedKeys()
	r.findUnscaledTimers()
	for i := range r.Rows {
		row := &r.Rows[i]
		r.judgeEligibility(row, runs[i])
		switch missing := repeat - len(runs[i]); {
		case missing <= 0:
		case len(behind) > 0 && behind[i]:
			row.addNote(Note{Code: NotRepeated})
		default:
			r.LeftOut += missing
			row.addNote(Note{Code: Skipped, Runs: missing})
		}
	}
	r.rankCells()
	return r
}

// rankCells compares the cells under each condition, and chooses the finalists.
func (r *Report) rankCells() {
	for _, group := range r.grid().groupRows(IsCondition) {
		if slices.ContainsFunc(r.Axes, isSetting) { // with only conditions, there is no contest to exclude a cell from
			r.grid().excludeGivingUp(group)
		}
		r.grid().computeRegrets(group)
	}
	r.Choice = r.grid().chooseFinalists()
}

// farBehind is how much a setting's penalty may exceed the best one's before the setting is not
// repeated. It is in tolerances: five of goodput's 3 % compound to a gap of 16 %.
const farBehind = 5

// Behind marks the cells that can no longer win, because their setting is far behind the best, or
// because one of its runs failed or gave up. It marks no setting with a cell whose place rests on
// one noisy run.
func (r *Report) Behind() []bool {
	behind := make([]bool, len(r.Rows))
	limit := r.grid().lowestPenalty() + farBehind
	for _, o := range r.grid().eligibleOptions() {
		for _, i := range o.rows {
			behind[i] = o.penalty > limit
		}
	}
	uncertain := r.uncertainCells()
	for _, setting := range r.grid().groupRows(isSetting) {
		isRuledOut := slices.ContainsFunc(setting, func(i int) bool { return r.Rows[i].isRuledOut() })
		isUncertain := slices.ContainsFunc(setting, func(i int) bool { return uncertain[i] })
		for _, i := range setting {
			cannotWin := behind[i] || isRuledOut
			behind[i] = cannotWin && !isUncertain
		}
	}
	return behind
}

// isRuledOut reports whether a cell is ineligible because of what a run showed, not for lack of data.
func (r *Row) isRuledOut() bool {
	excludedForGivingUp := r.GaveUp() && !r.Eligible // it stays eligible if only conditions are varied
	return r.Failed || excludedForGivingUp
}

// lowestPenalty returns the penalty of the best setting, or infinity if none is eligible.
func (g grid) lowestPenalty() float64 {
	lowest := math.Inf(1)
	for _, o := range g.eligibleOptions() {
		lowest = min(lowest, o.penalty)
	}
	return lowest
}

// judgeEligibility decides from a cell's runs and medians whether it is eligible, and notes its
// problems.
func (r *Report) judgeEligibility(row *Row, runs []*result.Result) {
	outvoted := findOutvotedRun(runs)
	for _, run := range runs {
		if run == outvoted {
			row.addOutvoted(run)
			continue
		}
		row.addRun(run)
	}
	// addRun also sets row.Failed for a run that only left a threshold undecided.
	row.Undecided = row.Failed && !hasFailVerdict(runs, outvoted)
	row.TooBusy = len(runs) > 0 && compare.BusyOf(runs...).Invalid == len(runs)
	for i, o := range r.Objectives {
		if row.Medians[i] == nil && row.Runs > 0 {
			row.addNote(Note{Code: NoSamples, Detail: o.Title()})
		}
	}
	row.Eligible = !row.Failed && !slices.Contains(row.Medians, nil) && row.Runs > 0
}

// addRun records the bottleneck and the problems of a run.
func (r *Row) addRun(run *result.Result) {
	if run.Measured() && !r.Bottleneck.Identified() {
		r.Bottleneck = cmp.Or(run.Bottleneck, r.Bottleneck)
	}
	if run.Verdict != result.Pass {
		reason := whyNotPassed(run)
		r.addNote(Note{Code: NoteCode(run.Verdict), Detail: reason})
		if run.Verdict == result.Fail && !slices.Contains(r.Failures, reason) {
			r.Failures = append(r.Failures, reason)
		}
	}
	if why := run.Run.Shortened; why != nil {
		r.addNote(Note{Code: EndedEarly, Detail: why.Reason})
	}
	r.recordGivenUp(run)
	r.Broken = r.Broken || run.BrokeGuarantee()
	r.Failed = r.Failed || run.Unmet()
}

// whyNotPassed returns the first error of a run. It names a missed threshold as a user types it.
func whyNotPassed(run *result.Result) string {
	first := slices.IndexFunc(run.Findings, func(f result.Finding) bool { return f.Severity == result.Error })
	missed := slices.IndexFunc(run.Thresholds, result.ThresholdOutcome.IsMissed)
	if first >= 0 && missed >= 0 && run.Findings[first].Code == result.CodeThreshold {
		return profile.WithShortNames(run.Thresholds[missed].Expression) + " does not hold"
	}
	return cmp.Or(describe.FirstError(run), describe.Sentence(run))
}

// hasFailVerdict reports whether a run other than the outvoted one has the verdict Fail.
func hasFailVerdict(runs []*result.Result, outvoted *result.Result) bool {
	return slices.ContainsFunc(runs, func(run *result.Result) bool { return run != outvoted && run.Verdict == result.Fail })
}

// addOutvoted records a noisy run that would have ruled out its cell, had the cell's other runs not passed.
func (r *Row) addOutvoted(run *result.Result) {
	anotherRunGaveUp := r.GaveUp()
	r.recordGivenUp(run)
	r.Outvoted = !anotherRunGaveUp && result.OrZero(r.GivenUp) > 0
	what := describe.FirstError(run)
	if n, _ := messagesGivenUp(run); n > 0 {
		what = "it parked " + result.Plural(int(n), "valid message")
	}
	r.addNote(Note{Code: Outvoted, Detail: what})
}

// Values returns a cell's value on each axis.
func (r *Report) Values(c Cell) []string {
	out := make([]string, len(c))
	for axis, v := range c {
		out[axis] = r.Axes[axis].Values[v]
	}
	return out
}
