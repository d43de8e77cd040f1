package table

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// figure is a predicted quantity, which has a row in the tables of a plan.
type figure struct {
	name  string
	path  string // where a verification run has measured it; "" if no table shows that
	show  func(float64) string
	value func(*plan.Figures) *float64
}

var (
	utilizationFigure  = &figure{"utilization", "", format.Percent, func(f *plan.Figures) *float64 { return f.Utilisation }}
	latencyFigure      = &figure{"end-to-end latency p99", "", result.DurationText, func(f *plan.Figures) *float64 { return f.SojournP99Seconds }}
	oldestAgeFigure    = &figure{"oldest-message age", plan.OldestPath, result.DurationText, func(f *plan.Figures) *float64 { return f.OldestAgeMaxSeconds }}
	backlogFigure      = &figure{"backlog after the outage", "", format.Count[float64], func(f *plan.Figures) *float64 { return f.BacklogMessages }}
	peakBacklogFigure  = &figure{"largest backlog", "", format.Count[float64], func(f *plan.Figures) *float64 { return f.BacklogMessages }}
	diskFigure         = &figure{"backlog on disk", "", format.Bytes, func(f *plan.Figures) *float64 { return f.DiskBytes }}
	stormFigure        = &figure{"peak retries/s", plan.StormPath, format.Count[float64], func(f *plan.Figures) *float64 { return f.PeakReturnsPerSecond }}
	drainFigure        = &figure{"drain time", plan.RecoveryPath, result.DurationText, func(f *plan.Figures) *float64 { return f.DrainSeconds }}
	parkedFigure       = &figure{"parked", plan.ParkedPath, format.Count[float64], func(f *plan.Figures) *float64 { return f.Parked }}
	parkedPerDayFigure = &figure{"parked per day", "", perDayText, func(f *plan.Figures) *float64 { return f.ParkedPerDay }}
)

// rangeText formats the figure, or its range if that is wide; "-" if it is unknown.
func (f *figure) rangeText(middle, least, greatest *plan.Figures) string {
	if f.value(middle) == nil {
		return "-"
	}
	from, to := plan.ReportedRange(*f.value(middle), f.value(least), f.value(greatest))
	return plan.RangeText(from, to, f.show)
}

// Expected returns the table of predictions with its header row, or nil if there are none.
func Expected(p *plan.Plan) [][]string { return expectedWithout(p, nil) }

// ExpectedBesideRetries is like Expected, but leaves out the figures that Retries has.
func ExpectedBesideRetries(p *plan.Plan) [][]string { return expectedWithout(p, retryFigures(p)) }

func expectedWithout(p *plan.Plan, omitted []*figure) [][]string {
	if p.ChoosesServiceRetries() || p.Fleet != nil {
		return nil // see Retries and Fleet
	}
	var figures []*figure
	if p.Asked.RatePerSecond > 0 {
		figures = append(figures, utilizationFigure)
	}
	figures = append(figures, latencyFigure, oldestAgeFigure)
	if p.Asked.OutageSeconds > 0 {
		figures = append(figures, backlogFigure)
	} else if p.HasVaryingTraffic() {
		figures = append(figures, peakBacklogFigure)
	}
	figures = append(figures, diskFigure, stormFigure, drainFigure, parkedFigure, parkedPerDayFigure)
	rows := [][]string{{"Expected", "simulated", "analytical", "if " + format.Percent(p.Certainty.Margin) + " slower"}}
	for _, f := range figures {
		simulated := f.rangeText(&p.Simulated, &p.Least, &p.Greatest)
		row := []string{f.name, simulated, OrDash(f.value(&p.Formulas), f.show), OrDash(f.value(&p.Pessimistic), f.show)}
		if hasValue(row) && !slices.Contains(omitted, f) {
			rows = append(rows, row)
		}
	}
	if len(rows) == 1 {
		return nil
	}
	if len(p.Instances) > 0 { // a user's service is not simulated and has no analytical column
		rows[0][1] = "from the runs"
		for i := range rows {
			rows[i] = slices.Delete(rows[i], 2, 3)
		}
	}
	return rows
}

// PeakBacklogText gives the backlog of the built-in workers in varying traffic, and its drain time. It is "" for other plans.
func PeakBacklogText(p *plan.Plan) string {
	figures := &p.Simulated
	if !p.HasVaryingTraffic() || figures.BacklogMessages == nil {
		return ""
	}
	when := " at its largest"
	if p.Asked.OutageSeconds > 0 {
		when = " at the end of the outage"
	}
	backlog := result.Plural(int(*figures.BacklogMessages), "message") + when
	switch drain := figures.DrainSeconds; {
	case drain == nil:
		return backlog + ", which never drains under the load that follows"
	case *drain == 0:
		return backlog + ", with none left in the work queue"
	default:
		return backlog + ", drained " + drainFigure.rangeText(figures, &p.Least, &p.Greatest) + " later"
	}
}

// OptionText gives other settings than the plan's as flags, with what they bring. It is "" for nil.
func OptionText(o *plan.Option) string {
	if o == nil {
		return ""
	}

	return cmp.Or(SetFlags(o.Sets), "the current settings") + ": " + o.Outcome
}

// WorstShown is the number of objectives, causes or classes that a short answer names.
const WorstShown = 3

// WorstAndCount returns the first texts, and a count of any others.
func WorstAndCount(texts []string) []string {
	if len(texts) <= WorstShown {
		return texts
	}
	return append(texts[:WorstShown:WorstShown], "and "+format.Count(len(texts)-WorstShown)+" more")
}

// WhyTexts returns the first reasons why a plan is missed or undecided, besides its objectives.
func WhyTexts(p *plan.Plan) []string { return append(WorstAndCount(p.OtherMisses()), p.Undecided) }

// hasValue reports whether a row has more than its name and dashes.
func hasValue(row []string) bool {
	return slices.ContainsFunc(row[1:], func(cell string) bool { return cell != "-" })
}

// Alarms says which outages trigger the broker's alarms.
func Alarms(a plan.Alarms) (out []string) {
	if s := a.DiskSeconds; s != nil {
		out = append(out, "an outage of "+result.DurationText(*s)+" triggers the broker's disk alarm")
	}
	if s := a.MemorySeconds; s != nil {
		out = append(out, "an outage of "+result.DurationText(*s)+" triggers the broker's memory alarm")
	}
	return out
}

// ObjectiveStatus returns "met", "missed", or "open" if only a further run can tell.
func ObjectiveStatus(p *plan.Plan, o result.ThresholdOutcome) string {
	switch {
	case o.OK:
		return "met"
	case p.Undecided != "":
		return "open"
	default:
		return "missed"
	}
}

// InstanceCells returns the number of instances, their rate, and whether they were saturated.
func InstanceCells(row plan.InstanceRow, count func(int) string) []string {
	state := "not saturated"
	if row.Saturated {
		state = "saturated"
	}
	return []string{count(row.Count), result.NumberText(row.RatePerSecond), state}
}

// InstanceTexts says what each measured number of instances handled.
func InstanceTexts(p *plan.Plan) (texts []string) {
	for _, row := range p.Instances {
		verb := "kept up with"
		if row.Saturated {
			verb = "reached"
		}
		texts = append(texts, fmt.Sprintf("%d %s %s", row.Count, verb, format.Rate(row.RatePerSecond)))
	}
	return texts
}

// DrainCells returns the number of workers, their drain time and their rate.
func DrainCells(row plan.DrainRow, count func(int) string) []string {
	return []string{count(row.Workers), Or("never", row.Seconds, result.DurationText), result.NumberText(row.RatePerSecond)}
}

// DayCells returns an interval's start, rate, utilization, workers and oldest message.
func DayCells(h plan.DayInterval, percent func(float64) string) []string {
	minutes := int(h.FromSeconds) / 60
	start := fmt.Sprintf("%02d:%02d", minutes/60, minutes%60)
	return []string{start, result.NumberText(h.RatePerSecond), percent(h.Utilisation), strconv.Itoa(h.Workers), result.DurationText(h.OldestSeconds)}
}

// Retries returns the retry settings and the figures of an outage, with a header row and a column for
// each choice of settings, and the figures of the classes that an objective names. It returns nil for a plan that has no
// outage, changes no retries and names no class.
func Retries(p *plan.Plan) [][]string { return RetriesOfWorstClasses(p, len(p.Objectives)) }

// RetriesOfWorstClasses is Retries with at most that many classes.
func RetriesOfWorstClasses(p *plan.Plan, classes int) [][]string {
	compared := p.ComparedRetries()
	if len(compared) == 0 {
		return nil
	}

	var rows [][]string
	add := func(name string, cell func(*plan.RetryRow) string) {
		cells := []string{name}
		for i := range compared {
			cells = append(cells, cell(&compared[i]))
		}
		rows = append(rows, cells)
	}
	add(RetriesTitle(p), func(r *plan.RetryRow) string {
		switch {
		case p.Scenario != nil:
			return r.Name + ", " + result.Plural(r.Instances, "worker")
		case r.Instances != compared[0].Instances:
			return r.Name + ", " + result.Plural(r.Instances, "instance")
		default:
			return r.Name
		}
	})
	if RetriesTitle(p) == retriesTitle {
		addRetrySettings(p, add)
	}
	measured := map[string]string{rows[0][0]: "in a run"} // by the name of the row
	for _, f := range retryFigures(p) {
		name := f.name
		if f == parkedFigure {
			name += " by outage"
		}
		add(name, func(r *plan.RetryRow) string { return f.rangeText(&r.Simulated, &r.Least, &r.Greatest) })
		measured[name] = f.measuredText(p.Verification)
	}
	for _, f := range classFigures(p, p.WorstClasses(classes)) {
		add(f.name, func(r *plan.RetryRow) string { return f.rangeText(&r.Simulated, &r.Least, &r.Greatest) })
		measured[f.name] = f.measuredText(p.Verification)
	}
	if p.Verification != nil && len(measured) > 1 {
		for i, row := range rows {
			rows[i] = append(row, measured[row[0]])
		}
	}
	return rows
}

const retriesTitle = "Retries"

// RetriesTitle names the table of Retries by what it compares.
func RetriesTitle(p *plan.Plan) string {
	if len(p.ClassesWithObjective()) > 0 && !p.HasOutageTable() && !p.ChangesRetries() {
		return "Classes"
	}
	return retriesTitle
}

func addRetrySettings(p *plan.Plan, add func(name string, cell func(*plan.RetryRow) string)) {
	add("delays", func(r *plan.RetryRow) string { return cmp.Or(r.DelaysText(), "none") })
	add("attempts", (*plan.RetryRow).AttemptsText)
	if slices.ContainsFunc(p.ComparedRetries(), func(r plan.RetryRow) bool { return r.Breaker }) {
		add("breaker", func(r *plan.RetryRow) string { return map[bool]string{true: "on", false: "off"}[r.Breaker] })
	}
	add("outage survived", func(r *plan.RetryRow) string {
		if p.Scenario == nil {
			return r.SurvivesText()
		}
		return format.SurvivedOutage(r.SurvivesSeconds, r.Breaker)
	})
}

// classFigures returns the figures of classes that an objective names. A class with a backlog has its drain time, in
// place of latencies that only repeat it.
func classFigures(p *plan.Plan, classes []string) (figures []*figure) {
	for _, class := range classes {
		add := func(name, path string, total *figure) {
			own := &figure{class + " " + name, result.ClassPath(class, path), total.show, func(f *plan.Figures) *float64 {
				return total.value(f.OfClass(class))
			}}
			if own.value(&p.Simulated) != nil {
				figures = append(figures, own)
			}
		}
		isNamed := func(path string) bool {
			return slices.ContainsFunc(p.Objectives, func(o result.ThresholdOutcome) bool {
				return strings.HasPrefix(o.Expression, result.ClassPath(class, path))
			})
		}
		hasBacklog := p.Simulated.Classes[class].DrainSeconds != nil
		if !hasBacklog || isNamed("latency_seconds.") {
			add("latency p99", plan.P99Path, latencyFigure)
		}
		if !hasBacklog || isNamed("oldest_age_seconds.") {
			add("oldest age", plan.OldestPath, oldestAgeFigure)
		}
		add("drained", plan.DrainPath, drainFigure)
		if isNamed(plan.ParkedPath) {
			add("parked", plan.ParkedPath, parkedFigure)
		}
	}
	return figures
}

// retryFigures returns the figures in the table of Retries.
func retryFigures(p *plan.Plan) []*figure {
	if !p.HasOutageTable() {
		return nil
	}
	figures := []*figure{oldestAgeFigure, stormFigure, drainFigure, parkedFigure}
	if len(p.Asked.Campaigns) > 0 { // its class has the times
		figures = []*figure{stormFigure, parkedFigure}
	}
	if p.Scenario == nil || p.Simulated.ParkedPerDay != nil {
		figures = append(figures, parkedPerDayFigure)
	}
	return figures
}

// measuredText formats the figure of a verification run, or returns "" if none has checked it.
func (f *figure) measuredText(v *plan.Verification) (text string) {
	if v == nil || f.path == "" {
		return ""
	}
	for _, row := range v.Rows {
		if row.Path == f.path {
			text = OrDash(row.Measured, f.show)
		}
	}
	return text
}

func perDayText(n float64) string {
	if n > 0 && n < 0.01 {
		return "below 0.01"
	}
	return result.NumberText(n)
}
