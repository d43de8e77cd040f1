package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/settings"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// Judge compares the run with its prediction, and sets the plan's verdict. directory is the run's
// directory, relative to the plan's.
func (check *Check) Judge(r *result.Result, directory string) {
	description, rows, err := check.Compare(r)
	if err != nil {
		check.Plan.MarkUndecided(err.Error())
		return
	}

	for i := range rows {
		rows[i].Predicted = check.productionValue(rows[i].Path, rows[i].Predicted)
		rows[i].Greatest = check.productionValue(rows[i].Path, rows[i].Greatest)
		rows[i].Measured = check.productionValue(rows[i].Path, rows[i].Measured)
	}

	verification := &Verification{
		Directory:  directory,
		Run:        description,
		Misses:     []string{},
		Rows:       rows,
		Bottleneck: r.Bottleneck.String(),
	}

	predictedMisses := check.Plan.Misses
	check.Plan.Verification = verification
	if check.OnlyRefutes { // the run had less than the planned load
		check.judgeScaledDown(verification, r)
	} else {
		check.judgeObjectives(verification, r)
	}

	if len(check.Plan.Misses) > 0 {
		check.doubtDisturbedRun(r, rows)
		return // a missed plan stays missed, however good or bad its prediction was
	}

	check.judgePrediction(verification)
	if len(predictedMisses) > 0 { // only a check runs such settings, and its run may be too short to show the miss
		check.Plan.MarkUndecided("the verification run has met what the prediction misses: " + predictedMisses[0])
	}
}

// ExpectsToHold reports whether a run would confirm the plan's verdict if it went as predicted. worst has the highest figures of
// that prediction.
func (check *Check) ExpectsToHold(predicted, worst *result.Result) bool {
	trial := *check
	trial.ScaleByModel(predicted)
	objectives := trial.scaledObjectives()
	outcomes := result.Evaluate(objectives, predicted)
	model.SpareAbsentClasses(outcomes, predicted)

	onlyRunParks := worst.Messages.Parked > 0 && result.OrZero(check.Plan.Simulated.Parked) == 0
	parksToo := predicted.Messages.Parked > 0 && !check.Request.LimitsParked()
	misses := len(model.MissedObjectives(objectives, outcomes)) > 0
	if check.Plan.IsMissed() {
		return misses || parksToo || !check.Plan.missesFigure()
	}
	return !onlyRunParks && !misses
}

// doubtDisturbedRun makes a plan for the built-in workers undecided if the run that missed it was on a busy machine,
// or if a slowly published backlog may explain every miss.
func (check *Check) doubtDisturbedRun(r *result.Result, rows []Comparison) {
	var doubt string
	switch noise := describe.Noise(r); {
	case noise != "" && check.Plan.IsForWorkers():
		doubt = noise + "; repeat it on a quiet machine"
	case r.Backlog != nil && r.Backlog.RateLimited && len(check.implicitMisses(r, rows)) == 0:
		doubt = "its backlog aged while it was published at --max-rate"
	default:
		return
	}

	why := "in the verification run, " + format.Clauses(check.Plan.Misses...) + ", but " + doubt
	check.Plan.Misses = []string{}
	check.Plan.MarkUndecided(why)
}

// judgePrediction makes the plan undecided if the run was worse than predicted, or could not confirm it.
func (check *Check) judgePrediction(verification *Verification) {
	if worse := check.worseThanPredicted(verification.Rows); len(worse) > 0 {
		verification.Misses = append(verification.Misses, worse...)
		verification.Met = false
	}

	switch {
	case !verification.Met:
		check.Plan.Assumption = "" // the headline must no longer say "may be enough, if ..."
		check.Plan.MarkUndecided("the verification run refutes the prediction: " + format.Clauses(verification.Misses...))
	case check.StaysUndecided != "" && check.Plan.Undecided == "":
		check.Plan.MarkUndecided(check.StaysUndecided)
	}
}

// worseThanPredicted describes the figures that clearly exceed the pessimistic end of their predicted
// range. That end is Comparison.Greatest, which is nil for a figure without a range. The excess must be above
// PredictionTolerance, and above one second or message of the run: 10 s in production at a time scale of 0.1.
func (check *Check) worseThanPredicted(rows []Comparison) (out []string) {
	for _, row := range rows {
		if row.Greatest == nil || row.Measured == nil {
			continue
		}
		badEnd := *row.Greatest
		oneUnitOfRun := *check.productionValue(row.Path, new(1.0))
		if *row.Measured-badEnd > max(model.PredictionTolerance*badEnd, oneUnitOfRun) {
			out = append(out, fmt.Sprintf("its %s was %s, not at most %s", row.Name, row.valueText(row.Measured), result.ValueText(row.Path, badEnd)))
		}
	}
	return out
}

// judgeScaledDown judges a run with less than the planned load. The run refutes the plan if it
// lacks a figure to compare, or parks valid messages although none were predicted. judgePrediction compares
// the figures themselves.
func (check *Check) judgeScaledDown(verification *Verification, r *result.Result) {
	for _, row := range verification.Rows {
		hasPredictedRange := row.Greatest != nil
		lacksMeasurement := hasPredictedRange && row.Measured == nil
		switch {
		case lacksMeasurement && row.Path == model.DrainPath:
			verification.Misses = append(verification.Misses, "its backlog outlasted the load, and was to drain within "+result.DurationText(*row.Greatest))
		case lacksMeasurement, row.Predicted == nil:
			verification.Misses = append(verification.Misses, "it has no "+row.Name+" to compare")
		}
	}

	if n := model.ParkedValid(r); n > 0 && result.OrZero(check.Plan.Simulated.Parked) == 0 {
		verification.Misses = append(verification.Misses, "it parked "+format.Count(n)+" valid messages")
	}
	verification.Met = len(verification.Misses) == 0
}

// judgeObjectives lets the run decide whether the plan is met.
func (check *Check) judgeObjectives(verification *Verification, r *result.Result) {
	judged := *r
	if check.Plan.ChoosesServiceRetries() { // no retry settings can save a poison message
		judged.Messages.Parked = model.ParkedValid(r)
	}

	outcomes := check.evaluateObjectives(&judged)
	verification.Misses = append(check.implicitMisses(r, verification.Rows), MeasuredMisses(outcomes)...)
	verification.Met = len(verification.Misses) == 0
	if verification.Met && r.Bottleneck != nil { // the run's own advice would compete with the plan's settings
		verification.Bottleneck = (&result.Bottleneck{Name: r.Bottleneck.Name, Evidence: r.Bottleneck.Evidence}).String()
	}
	undecidedBefore := check.Plan.Undecided // applyVerification clears it
	check.Plan.applyVerification(verification, outcomes)

	if !verification.Met {
		return
	}

	// An objective on the recovery is neither met nor missed if the load ended first, nor is that of a class without a message.
	firstUndecided := slices.IndexFunc(outcomes, func(o result.ThresholdOutcome) bool { return o.Undecided })
	switch {
	case firstUndecided >= 0:
		verification.Met = false
		text := outcomes[firstUndecided].UndecidedText()
		if class, _ := result.SplitClass(outcomes[firstUndecided].Expression); class != "" && r.Classes[class] == nil {
			text = class + " got no message; lengthen it with --verify-for"
		}
		verification.Misses = []string{text}
		check.Plan.MarkUndecided("in the verification run, " + text)
	case check.Request.Queues == 1: // a verification run has one queue, so it put the whole planned load on the servers
		check.markTested()
	case undecidedBefore != "": // the servers are still untested at the total rate of several queues
		check.Plan.MarkUndecided(undecidedBefore)
	}
}

// minGoodputRatio is the fraction of the predicted throughput below which the run did not keep up.
const minGoodputRatio = 0.95

// implicitMisses returns the objectives of every plan that the run missed. The run must drain its
// backlog in time, or else keep up with the load. It must leave no message unsent, queued, or
// parked after its last retry.
func (check *Check) implicitMisses(r *result.Result, rows []Comparison) []string {
	misses := []string{}
	first := rows[0] // MeasuredRows starts with the drain time of a backlog, or else with the throughput
	switch {
	case check.Request.Backlog > 0:
		misses = append(misses, MissTexts(model.MissedDrain(check.fullDrain(r, first), check.Request.Within))...)
	case first.Path == model.GoodputPath && first.Predicted != nil:
		minGoodput := *first.Predicted * minGoodputRatio
		if first.Measured == nil || *first.Measured < minGoodput {
			misses = append(misses, fmt.Sprintf("the run did not keep up: throughput was %s/s, not %s/s", first.valueText(first.Measured), first.valueText(first.Predicted)))
		} else if r.UnfinishedGrew() {
			misses = append(misses, "the run did not keep up: "+describe.UnfinishedGrowth(r))
		}
	}

	if recovery := slices.IndexFunc(rows, func(row Comparison) bool { return row.Path == model.RecoveryPath }); recovery >= 0 && check.limitsRecovery() {
		misses = append(misses, MissTexts(model.MissedDrain(rows[recovery].Measured, check.Request.Within))...)
	}

	for _, leftover := range []struct {
		messages int64
		what     string
	}{
		{r.Messages.Shed, "were never sent"},
		{r.Messages.QueuedAtEnd, "were still queued at the end"},
		{check.wronglyParked(r), result.Joined(": ", "were parked after their last retry", describe.ParkedProblem(r).Text())},
	} {
		if leftover.messages > 0 {
			misses = append(misses, format.Count(leftover.messages)+" messages "+leftover.what)
		}
	}
	return misses
}

// wronglyParked returns the number of messages that ran out of retries although the request allows none to.
func (check *Check) wronglyParked(r *result.Result) int64 {
	switch {
	case check.Request.AllowsParkedInOutage():
		return 0 // the objective on parked messages judges them
	case check.Plan.ChoosesServiceRetries():
		return model.ParkedValid(r) // a user's service gives no reasons for parking, so every valid message counts
	default:
		return max(0, check.Request.WronglyParked(r)-exhaustedPoison(check.Profile, r))
	}
}

// fullDrain extrapolates the drain time of the full backlog from the part that was run: if that part took 10 % longer
// than predicted, so does the whole. It returns nil if that part did not drain under load.
func (check *Check) fullDrain(r *result.Result, row Comparison) *float64 {
	if row.Measured == nil || row.Predicted == nil {
		return nil
	}

	// The load was sized for this drain time. A slower drain ended without new arrivals, so its time is too optimistic.
	longestMeasurable := *row.Predicted * drainReserve
	if r.Backlog.OutlastedLoad && *row.Measured > longestMeasurable {
		return nil
	}
	if check.BacklogShare == 1 {
		return row.Measured
	}

	predictedInFull := *check.Plan.Simulated.DrainSeconds
	measured := *row.Measured
	predicted := *row.Predicted
	return result.Number(predictedInFull * measured / predicted)
}

// applyVerification sets the verdict and the confidence from a verification run.
func (p *Plan) applyVerification(verification *Verification, outcomes []result.ThresholdOutcome) {
	certainty := &p.Certainty
	certainty.Reasons = slices.DeleteFunc(certainty.Reasons, func(reason string) bool { return reason == p.Undecided })
	p.Met = verification.Met
	p.Misses = verification.Misses
	p.Undecided = ""
	p.Assumption = ""

	for i := range p.Objectives {
		p.Objectives[i].OK = outcomes[i].OK
	}

	for _, row := range verification.Rows {
		if share, ok := row.Deviation(); ok && math.Abs(share) > model.PredictionTolerance {
			certainty.AddCaveat("%s was predicted as %s, but the run measured %s", row.Name, row.valueText(row.Predicted), row.valueText(row.Measured))
		}
	}

	switch {
	case !verification.Met:
		certainty.Level = Poor
	case len(certainty.Reasons) > 0:
		certainty.Level = Fair
	default:
		certainty.Level = Good
	}
}

// markTested records what a successful run has proven. The rows of the drain table with up to as many workers as the
// run had now count as measured, and an UntestedLimit below the proven rate is removed.
func (check *Check) markTested() {
	reached := max(check.Request.Rate, check.Profile.Load.Rate)
	workers := check.Profile.Workers.Count
	if check.Profile.Service.Configured() {
		workers = check.Profile.Service.Count
	}

	for i := range check.Plan.Drain {
		if row := &check.Plan.Drain[i]; row.Workers <= workers {
			row.Measured = true
			reached = max(reached, row.RatePerSecond)
		}
	}

	check.Plan.Limits = slices.DeleteFunc(check.Plan.Limits, func(l Limit) bool { return l.What == UntestedLimit && l.RatePerSecond < reached })
}

// UntestedLimit is the Limit.What of the highest measured rate, if no run has saturated a server.
const UntestedLimit = "broker and database are untested: no run reached a higher rate"

// scaledObjectives returns the request's objectives as thresholds of the run. In a shortened run,
// the limits that grow with the outage or the backlog are multiplied by their factor.
func (check *Check) scaledObjectives() []profile.Threshold {
	all := slices.Clone(check.Request.SLOs)
	for i := range all {
		all[i] = all[i].AsMeasured()
		if t := &all[i]; check.factorOf(t.Path) < 1 {
			t.Value = math.Round(t.Value*check.factorOf(t.Path)*1e6) / 1e6 // keeps floating-point noise out of the text
			t.Text = t.Path + t.Op + format.Exact(t.Value)
			if strings.Contains(t.Path, "_seconds") {
				t.Text += "s"
			}
		}
	}
	return all
}

// evaluateObjectives judges the run by scaledObjectives. The outcomes have the request's own
// expressions, and the observed values converted to production.
func (check *Check) evaluateObjectives(r *result.Result) []result.ThresholdOutcome {
	outcomes := result.Evaluate(check.scaledObjectives(), r)
	model.SpareAbsentClasses(outcomes, r)
	for i, t := range check.Request.SLOs {
		outcomes[i].Expression = t.Text
		outcomes[i].Observed = check.productionValue(t.Path, outcomes[i].Observed)
		outcomes[i].AtLeast = check.productionValue(t.Path, outcomes[i].AtLeast)
	}
	return outcomes
}

// productionValue converts the value of a metric in the run to its value at full length.
func (check *Check) productionValue(path string, x *float64) *float64 {
	if x == nil {
		return nil
	}
	return result.Number(*x / check.factorOf(path))
}

// factorOf returns the value of a metric in the run, as a fraction of its value at full length.
func (check *Check) factorOf(path string) float64 {
	_, measure := result.SplitClass(path)
	switch factor, isKnown := check.factors[path]; {
	case isKnown:
		return factor
	case model.GrowsWithOutage(path), measure == model.ParkedPath:
		return check.TimeScale
	default:
		return 1
	}
}

// exhaustedPoison returns how many messages of a run fail permanently, and yet count in Exhausted, since their batches
// were retried. It repeats the run's draws.
func exhaustedPoison(p *profile.Profile, r *result.Result) (poison int64) {
	if r.Batches == nil {
		return 0
	}

	classes := p.WorkersByClass()
	classOf := settings.ClassOf(&p.Load, r.Run.Seed)
	for seq := range r.Messages.Offered {
		fail := classes[0].Fail
		if classOf != nil {
			fail = classes[classOf(seq)].Fail
		}
		if service.Draw(settings.Shares(fail), r.Run.Seed, seq, 1) == service.Permanent {
			poison++
		}
	}
	return max(0, poison-r.Messages.ParkedByReason[string(retry.ForbiddenTransition)])
}

// limitsRecovery reports whether Within limits the recovery from an outage. Varying traffic has no steady state to return to.
func (check *Check) limitsRecovery() bool {
	req := &check.Request
	return req.Within > 0 && req.Outage > 0 && req.Peak == 0 && req.Traffic == nil
}
