package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Judge compares the run with its prediction, and sets the plan's verdict. directory is that of the
// run, relative to the plan's.
func (ch *Check) Judge(r *result.Result, directory string) {
	description, rows, err := ch.Compare(r)
	if err != nil {
		ch.Plan.MarkUndecided(err.Error())
		return
	}
	for i := range rows {
		rows[i].Predicted = ch.inProduction(rows[i].Path, rows[i].Predicted)
		rows[i].Greatest = ch.inProduction(rows[i].Path, rows[i].Greatest)
		rows[i].Measured = ch.inProduction(rows[i].Path, rows[i].Measured)
	}
	v := &Verification{Directory: directory, Run: description, Misses: []string{}, Rows: rows, Bottleneck: r.Bottleneck.String()}
	ch.Plan.Verification = v
	if ch.OnlyRefutes {
		ch.judgeScaledDown(v, r)
	} else {
		ch.judgeObjectives(v, r)
	}
	if worse := ch.worseThanPredicted(v.Rows); len(worse) > 0 && len(ch.Plan.Misses) == 0 {
		v.Misses = append(v.Misses, worse...)
		v.Met = false
	}
	switch {
	case len(ch.Plan.Misses) > 0:
	case !v.Met:
		ch.Plan.Assumption = ""
		ch.Plan.MarkUndecided("the verification run refutes the prediction: " + format.Clauses(v.Misses...))
	case ch.StaysUndecided != "" && ch.Plan.Undecided == "":
		ch.Plan.MarkUndecided(ch.StaysUndecided)
	}
}

// worseThanPredicted describes the figures that exceed the bad end of their range by PredictionTolerance, and
// by one of their unit in the run's own time.
func (ch *Check) worseThanPredicted(rows []Comparison) (out []string) {
	for _, row := range rows {
		if row.Greatest == nil || row.Measured == nil {
			continue
		}
		slack := *ch.inProduction(row.Path, new(1.0))
		if *row.Measured-*row.Greatest > max(PredictionTolerance**row.Greatest, slack) {
			out = append(out, fmt.Sprintf("its %s was %s, not at most %s", row.Name, row.Cells()[2], result.ValueText(row.Path, *row.Greatest)))
		}
	}
	return out
}

// judgeScaledDown finds what refutes a plan in a run with less than its load, apart from the figures.
func (ch *Check) judgeScaledDown(v *Verification, r *result.Result) {
	for _, row := range v.Rows {
		switch {
		case row.Measured == nil && row.Greatest != nil && row.Path == DrainPath:
			v.Misses = append(v.Misses, "its backlog outlasted the load, and was to drain within "+result.DurationText(*row.Greatest))
		case row.Measured == nil && row.Greatest != nil, row.Predicted == nil:
			v.Misses = append(v.Misses, "it has no "+row.Name+" to compare")
		}
	}
	if n := ParkedValid(r); n > 0 && result.OrZero(ch.Plan.Simulated.Parked) == 0 {
		v.Misses = append(v.Misses, "it parked "+format.Count(n)+" valid messages")
	}
	v.Met = len(v.Misses) == 0
}

// judgeObjectives lets the run decide whether the plan is met.
func (ch *Check) judgeObjectives(v *Verification, r *result.Result) {
	judged := *r
	exhausted := Exhausted(r)
	if len(ch.Plan.Retries) > 0 { // a user's service gives no reasons for parking
		judged.Messages.Parked = ParkedValid(r)
		exhausted = 0
		if !ch.Request.LimitsParked() {
			exhausted = ParkedValid(r)
		}
	}
	outcomes := ch.evaluate(&judged)
	v.Misses = append(ch.misses(r, v.Rows[0], exhausted), MissedObjectives(outcomes, "measured")...)
	if v.Met = len(v.Misses) == 0; v.Met && r.Bottleneck != nil { // the run's own advice would compete with the plan's settings
		v.Bottleneck = (&result.Bottleneck{Name: r.Bottleneck.Name, Evidence: r.Bottleneck.Evidence}).String()
	}
	undecided := ch.Plan.Undecided
	ch.Plan.conclude(v, outcomes)
	switch {
	case v.Met && ch.Request.Queues == 1:
		ch.markTested()
	case v.Met && undecided != "": // the run had only one queue, so the servers' total rate is still untested
		ch.Plan.MarkUndecided(undecided)
	}
}

// minGoodputRatio is the fraction of the predicted goodput below which the run did not keep up.
const minGoodputRatio = 0.95

// misses returns the implicit objectives that the run missed: to drain in time or keep up, and to
// leave no message unsent, queued, or parked for lack of retries. first is the first of the compared
// figures, and exhausted the number of those parked messages.
func (ch *Check) misses(r *result.Result, first Comparison, exhausted int64) []string {
	out := []string{}
	switch {
	case ch.Request.Backlog > 0:
		out = append(out, MissedDrain(ch.fullDrain(r, first), ch.Request.Within)...)
	case first.Path == goodputPath && first.Predicted != nil && (first.Measured == nil || *first.Measured < minGoodputRatio**first.Predicted):
		out = append(out, fmt.Sprintf("the run did not keep up: goodput was %s/s, not %s/s", first.Cells()[2], first.Cells()[1]))
	}
	for _, n := range []struct {
		messages int64
		what     string
	}{
		{r.Messages.Shed, "were never sent"}, {r.Messages.QueuedAtEnd, "were still queued at the end"},
		{exhausted, result.Joined(": ", "were parked after their last retry", r.ParkedProblem().Text())},
	} {
		if n.messages > 0 {
			out = append(out, format.Count(n.messages)+" messages "+n.what)
		}
	}
	return out
}

// fullDrain extrapolates the drain time of the full backlog from the part that was run. It returns
// nil if that part did not drain under load.
func (ch *Check) fullDrain(r *result.Result, row Comparison) *float64 {
	if row.Measured == nil || row.Predicted == nil || r.Backlog.OutlastedLoad && *row.Measured > drainReserve**row.Predicted {
		return nil
	}
	if ch.BacklogShare == 1 {
		return row.Measured
	}
	return result.Number(*ch.Plan.Simulated.DrainSeconds * *row.Measured / *row.Predicted)
}

// conclude sets the verdict and the confidence from a verification run.
func (p *Plan) conclude(v *Verification, outcomes []result.ThresholdOutcome) {
	c := &p.Certainty
	c.Reasons = slices.DeleteFunc(c.Reasons, func(reason string) bool { return reason == p.Undecided })
	p.Met = v.Met
	p.Misses = v.Misses
	p.Undecided = ""
	p.Assumption = ""
	for i := range p.Objectives {
		p.Objectives[i].OK = outcomes[i].OK
	}
	for _, row := range v.Rows {
		if share, ok := row.Deviation(); ok && math.Abs(share) > PredictionTolerance {
			cells := row.Cells()
			c.AddCaveat("%s was predicted as %s, but the run measured %s", row.Name, cells[1], cells[2])
		}
	}
	switch {
	case !v.Met:
		c.Level = Poor
	case len(c.Reasons) > 0:
		c.Level = Fair
	default:
		c.Level = Good
	}
}

// markTested removes the warnings about rates that the run has reached.
func (ch *Check) markTested() {
	reached := ch.Request.Rate
	workers := ch.Profile.Workers.Count
	if ch.Profile.Service.Configured() {
		workers = ch.Profile.Service.Count
	}
	for i := range ch.Plan.Drain {
		if row := &ch.Plan.Drain[i]; row.Workers <= workers {
			row.Measured = true
			reached = max(reached, row.RatePerSecond)
		}
	}
	ch.Plan.Limits = slices.DeleteFunc(ch.Plan.Limits, func(l Limit) bool { return l.What == UntestedLimit && l.RatePerSecond < reached })
}

const UntestedLimit = "broker and database are untested: no run reached a higher rate"

// GrowsWithOutage reports whether the value of a shortened run stands for that value divided by the scale.
func GrowsWithOutage(path string) bool {
	return strings.HasPrefix(path, "messages.parked") || slices.Contains([]string{
		"oldest_age_seconds.unsettled.max", "latency_seconds.sojourn.max", "retry_storm.recovery_seconds", "retry_storm.debt_max", "messages.lost",
	}, path)
}

// objectives returns the request's objectives as thresholds of the run.
func (ch *Check) objectives() []profile.Threshold {
	all := slices.Clone(ch.Request.SLOs)
	for i := range all {
		if t := &all[i]; ch.TimeScale < 1 && GrowsWithOutage(t.Path) {
			t.Value = math.Round(t.Value*ch.TimeScale*1e6) / 1e6
			t.Text = t.Path + t.Op + format.Exact(t.Value)
			if strings.Contains(t.Path, "_seconds") {
				t.Text += "s"
			}
		}
	}
	return all
}

// evaluate judges the request's objectives by the production values of the run.
func (ch *Check) evaluate(r *result.Result) []result.ThresholdOutcome {
	outcomes := result.Evaluate(ch.objectives(), r)
	for i, t := range ch.Request.SLOs {
		outcomes[i].Expression = t.Text
		outcomes[i].Observed = ch.inProduction(t.Path, outcomes[i].Observed)
	}
	return outcomes
}

func (ch *Check) inProduction(path string, x *float64) *float64 {
	if x == nil || !GrowsWithOutage(path) {
		return x
	}
	return result.Number(*x / ch.TimeScale)
}
