package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// The load lasts at least checkHandlerTimes times the handlers' mean work time. An outage begins
// after checkBeforeOutage. For the messages of a rare class, the load is lengthened up to maxClassCheck.
const (
	checkHandlerTimes = 10
	checkBeforeOutage = 10 * time.Second
	maxClassCheck     = 3 * time.Minute
)

// NewCheck prepares and predicts the real run that verifies a plan, on one of its work queues. req, p and c are as for
// Build. length is the value of --verify-for, or 0 for a default. It is how long the load lasts, counted from the end
// of the outage if there is one. A backlog is cut down to the part that drains in that time.
func NewCheck(answer *plan.Plan, req plan.Request, p *profile.Profile, c *workermodel.Calibration, length time.Duration) (*plan.Check, error) {
	check, err := PrepareCheck(answer, req, p, c, length)
	if err != nil {
		return nil, err
	}
	forecast, err := workermodel.Predict(check.Profile, c, model.FinalEvents)
	if err != nil {
		return nil, err
	}

	check.Compare = func(r *result.Result) (string, []plan.Comparison, error) {
		rows := check.MeasuredRows(r)
		for i, row := range rows {
			rows[i].Predicted = model.NumberAt(forecast.Result, row.Path)
			rows[i].Unsure = forecast.Uncertain[row.Path]
		}
		return check.DescribeLoad() + scaleText(check, r), rows, nil
	}
	check.ScaleByModel(forecast.Result) // changes the thresholds, so the run is prepared again
	return check, prepareRun(check, p, length)
}

// PrepareCheck is NewCheck without the long prediction. The check then knows its run, but cannot judge it.
func PrepareCheck(answer *plan.Plan, req plan.Request, p *profile.Profile, c *workermodel.Calibration, length time.Duration) (*plan.Check, error) {
	if !answer.Verifiable() {
		return nil, fmt.Errorf("%w: there are no settings to verify", model.ErrRequest)
	}
	if answer.Asked.ConstantPeakSeconds > 0 { // as in readingsOf
		req.MakePeakConstant()
	}
	req.LimitAgeForPercentiles()

	check := &plan.Check{Plan: answer, Request: req}
	limitsOutageDrain := req.Within > 0 && req.Outage > 0 && workermodel.TrafficVaries(&req.Scenario)
	if limitsOutageDrain && answer.Undecided != "" {
		check.StaysUndecided = "the verification run does not judge --within, and " + answer.Undecided
	}
	if answer.NoRunDecides {
		check.StaysUndecided = answer.Undecided
	}
	return check, shorten(check, p, c, length)
}

// shorten prepares the shortest run that stands for the plan. Calls are not shortened, nor is the time that a breaker needs
// to count them. So a run can be so short that even the model expects it to miss what the plan meets.
func shorten(check *plan.Check, p *profile.Profile, c *workermodel.Calibration, length time.Duration) error {
	planned, err := model.WithSets(p, check.Plan.Sets())
	if err == nil {
		planned, err = check.Request.In(planned)
	}
	if err != nil {
		return err
	}

	for scale := shortestTimeScale(check, planned); scale < 1; scale *= 2 {
		check.TimeScale = scale
		if err := prepareRun(check, p, length); err != nil {
			return err
		}
		forecast, err := workermodel.PredictBriefly(check.Profile, c)
		if err != nil {
			return err
		}
		if check.ExpectsToHold(forecast.Result, cmp.Or(forecast.Max, forecast.Result)) {
			return nil
		}
	}

	check.TimeScale = 1
	return prepareRun(check, p, length)
}

func prepareRun(check *plan.Check, p *profile.Profile, length time.Duration) error {
	// Prepare sets check.Profile. Apply the plan's settings alone first, since the timers and the load depend on them.
	sets := check.Plan.Sets()
	if check.Plan.IsCheck && !check.Request.SetByUser("topology.time_scale") { // a plan has this among its settings
		sets = append(sets, "topology.time_scale=1")
	}
	if err := check.Prepare(p, sets); err != nil {
		return err
	}

	planned, err := check.Request.In(check.Profile)
	if err != nil {
		return err
	}
	sets = slices.Concat(sets, model.DifferingKeys(planned, check.Profile), workermodel.SetsWithoutSpare(planned, check.Request.Spare))
	return check.Prepare(p, slices.Concat(sets, shorteningSets(check, planned), loadSets(check, planned, length)))
}

// loadSets returns the --set arguments for the load, omitting keys that the user has set.
func loadSets(check *plan.Check, planned *profile.Profile, length time.Duration) []string {
	defaultLength := max(plan.CheckDuration, model.Seconds(checkHandlerTimes*workermodel.MeanWorkTime(planned)))
	classes := workermodel.PlannedLoad(&check.Request.Scenario, &planned.Load, 1)
	perQueue := 1 / float64(check.Plan.Asked.Stacks*check.Plan.Asked.Queues)
	defaultLength = max(defaultLength, min(maxClassCheck, workermodel.TimeToSample(&check.Request.Scenario, &classes, perQueue*check.Request.Rate, plan.MinCheckMessages)))
	load := check.SteadyLoad(planned, length, defaultLength)
	if workermodel.CampaignSize(&classes) > 0 {
		check.FitCampaign(&load, cmp.Or(length, defaultLength))
		classes = workermodel.PlannedLoad(&check.Request.Scenario, &planned.Load, perQueue*check.BacklogShare)
	}

	if workermodel.ActiveClasses(&classes) < len(classes.Classes) { // classSets adds a backlog, which allows no warm-up
		load.Warmup = 0
	}

	switch outage := outageInRun(check); {
	case workermodel.TrafficVaries(&check.Request.Scenario):
		replayHardestPart(check, planned, &load, length)
	case check.Request.Outage > 0:
		load.Fault = workermodel.FaultItem(&check.Request.Scenario, checkBeforeOutage, outage)
		after := max(loadAfterOutage(check), timeToJudgeRecovery(check)) + defaultLength
		load.Duration = (checkBeforeOutage + outage + cmp.Or(length, after)).Round(time.Second)
	}

	load.Fault = result.Joined(", ", load.Fault, workermodel.WorkerFaultItem(&check.Request.Scenario, load.Duration))
	sets := append(load.Sets(), "seed=1") // a fixed seed gives the prediction the same messages as the run
	if size := check.Request.Size; size > 0 && size != planned.Load.Size {
		sets = append(sets, "load.size="+strconv.Itoa(size))
	}
	return append(check.Request.WithoutUserKeys(sets), classSets(&classes)...)
}

// classSets returns the --set arguments for the shares and backlogs of a load. A class that the plan gives no message gets
// one, since a run refuses a queue without any.
func classSets(load *profile.Load) (sets []string) {
	for i, c := range load.Classes {
		if c.Share == 0 {
			c.Backlog = max(1, c.Backlog)
		}
		sets = append(sets, fmt.Sprintf("load.classes.%d.share=%s", i, format.Exact(c.Share)), fmt.Sprintf("%s=%d", workermodel.ClassBacklogKey(i), c.Backlog))
	}
	return sets
}

// loadAfterOutage returns how long the load continues after the outage. A run that is not shortened ends soon after
// its predicted recovery.
func loadAfterOutage(check *plan.Check) time.Duration {
	const reserve = 1.3
	after := model.LoadAfterFactor * outageInRun(check)
	if drain := check.Plan.Simulated.DrainSeconds; drain != nil && check.TimeScale == 1 {
		return min(after, model.Seconds(*drain*reserve))
	}
	return after
}

// replayHardestPart changes a steady load to the hardest part of varying traffic, at its full rate. length, if not 0,
// is how long that goes on after an outage. Times in the traffic are seconds of production time; multiplying them by
// check.TimeScale gives those of the run.
func replayHardestPart(check *plan.Check, planned *profile.Profile, load *plan.Load, length time.Duration) {
	scenario := check.Plan.Scenario
	outageStart := scenario.OutageFromSeconds // nil without an outage
	traffic := workermodel.NewPaddedTraffic(&check.Request.Scenario, model.WorkloadOf(&check.Request.Scenario), planned, scenario.CapacityPerSecond)
	hardestMoment := traffic.HardestMoments()[0]
	if outageStart != nil {
		hardestMoment = *outageStart // the plan has put the outage at the worst moment
	}

	from, to := traffic.PeriodAround(hardestMoment, load.Duration.Seconds())
	if outageStart != nil {
		startInRun := model.Seconds(check.TimeScale * (*outageStart - from)).Round(time.Millisecond)
		load.Fault = workermodel.FaultItem(&check.Request.Scenario, startInRun, outageInRun(check))
		if length > 0 {
			to = min(to, *outageStart+traffic.Outage+length.Seconds()/check.TimeScale)
		}
	}

	load.Rate = traffic.Workload.PeakRate / float64(check.Plan.Asked.Stacks*check.Plan.Asked.Queues)
	load.Levels = traffic.Levels(from, to, traffic.Workload.PeakRate)
	load.Warmup = 0
	load.Duration = model.Seconds(check.TimeScale * (to - from)).Round(time.Millisecond)
	longestWait := *check.Plan.Simulated.OldestAgeMaxSeconds // the load's last message may wait this long
	load.DrainTimeout += model.Seconds(check.TimeScale * longestWait).Round(time.Second)
}

// timeToJudgeRecovery returns the predicted recovery time of the run if an objective is about the
// recovery, which only a load of that length decides. Otherwise it returns 0.
func timeToJudgeRecovery(check *plan.Check) time.Duration {
	isAboutRecovery := func(slo profile.Threshold) bool { return result.IsRecoveryPath(slo.Path) }
	if check.Request.Within == 0 && !slices.ContainsFunc(check.Request.SLOs, isAboutRecovery) {
		return 0
	}
	return model.Seconds(check.TimeScale * result.OrZero(check.Plan.Simulated.DrainSeconds))
}

// Limits of a shortened verification run of the built-in workers.
const (
	// minWorkerOutage keeps the outage much longer than the restart of the database, which cannot
	// be shortened.
	minWorkerOutage = 30 * time.Second
	// minWorkerDelay allows for the broker's timers, and for a failed attempt.
	minWorkerDelay = 100 * time.Millisecond
	// maxCheckScale is the scale above which shortening saves too little.
	maxCheckScale = 0.2
)

// shortestTimeScale returns the factor by which the run may shorten its outage, its varying traffic and its retry delays, or
// 1. It is the smallest that the limits above allow: an outage of 10 minutes allows 0.05, but a first retry delay of
// 1 s raises that to 0.1. planned has the plan's settings.
func shortestTimeScale(check *plan.Check, planned *profile.Profile) float64 {
	req := &check.Request.Scenario
	if !requestAllowsShortening(req) || !settingsAllowShortening(planned) {
		return 1
	}

	wait := req.Outage.Seconds()
	if req.Outage == 0 { // messages wait behind the backlog of a peak instead
		wait = *check.Plan.Simulated.OldestAgeMaxSeconds
	}

	scale := minWorkerOutage.Seconds() / wait
	if hasRetries := req.Outage > 0 || planned.WorstFail().Transient > 0; hasRetries {
		// A call is not shortened, and a delay must stay much longer than one that fails.
		failedCall := workermodel.MeanWorkTime(planned)
		if atOnce := workermodel.OutageFault(req).Fail.Time; atOnce > 0 {
			failedCall = atOnce.Seconds()
		}
		minDelay := max(minWorkerDelay.Seconds(), plan.MinDelayAttempts*failedCall)
		scale = max(scale, minDelay/planned.Topology.Tiers[0].Seconds())
	}

	if scale > maxCheckScale {
		return 1
	}
	return model.RoundedUp(scale)
}

func requestAllowsShortening(req *model.Scenario) bool {
	switch {
	case req.Backlog > 0: // the run drains only a part of it instead
		return false
	case workermodel.HoldsCalls(req): // a time scale does not shorten calls that are slow or hang
		return false
	case req.SetByUser("topology.time_scale"), req.SetByUser("load.duration"):
		return false // shortening would change these keys
	case slices.ContainsFunc(req.SLOs, func(t profile.Threshold) bool { return workermodel.NeedsFullLength(t) && !model.IsOfClass(t.Path) }):
		return false // only a full run can judge it; a class's figure is exempt, since the model converts that
	default:
		return req.Outage > 0 || workermodel.TrafficVaries(req) // a steady load has nothing to shorten
	}
}

func settingsAllowShortening(p *profile.Profile) bool {
	switch {
	case p.Broker == profile.BrokerSQS: // its delays are whole seconds
		return false
	case p.Retry.Tokens.Ratio > 0, p.Topology.MaxLength > 0: // a shorter outage would not exhaust these limits
		return false
	case workermodel.HoldsRetriesUnacked(p), p.Workers.Poll.MaxInterval > 0: // nor would it reach these
		return false
	case p.Topology.Strategy == profile.StrategySleep: // a shorter sleep would not reach the consumer timeout
		return false
	default:
		return len(p.Topology.Tiers) > 0 // a time scale applies to the retry tiers
	}
}

// shorteningSets returns the --set arguments for check.TimeScale, and for the
// timers that topology.time_scale does not shorten by itself.
func shorteningSets(check *plan.Check, planned *profile.Profile) []string {
	if shortenedByUser := planned.Topology.TimeScale < 1; shortenedByUser {
		return setsForUserScale(check, planned)
	}
	if check.TimeScale == 1 {
		return nil
	}

	sets := []string{"topology.time_scale=" + format.Exact(check.TimeScale)}
	for _, timer := range outageTimers(check, planned, check.TimeScale) {
		sets = append(sets, timer.Set(check.TimeScale))
	}
	return sets
}

// setsForUserScale shortens the timers by a topology.time_scale that the user has set. The request is then in shortened
// time already, so check.TimeScale is 1. The timers that the user or the plan has set are too, and stay as they are.
func setsForUserScale(check *plan.Check, planned *profile.Profile) (sets []string) {
	if check.Request.Outage == 0 {
		return nil
	}

	scale := planned.Topology.TimeScale
	for _, timer := range outageTimers(check, planned, scale) {
		setByPlan := slices.ContainsFunc(check.Plan.Sets(), func(set string) bool { return strings.HasPrefix(set, timer.Key+"=") })
		if setByPlan || check.Request.SetByUser(timer.Key) {
			continue
		}
		sets = append(sets, timer.Set(scale))
	}
	return sets
}

// outageTimers returns the timers that can expire during the outage, and so must be shortened with it. scale is the
// run's topology.time_scale, whether the check or the user chose it. check.TimeScale is only the check's own part. If
// the check shortens ten minutes to one, both are 0.1; if the user has set 0.1 instead, check.TimeScale is 1.
func outageTimers(check *plan.Check, planned *profile.Profile, scale float64) (timers []profile.Timer) {
	longestDelayInRun := model.Seconds(check.TimeScale * planned.Topology.LongestDelay().Seconds())

	// planMaxAge asks for a retry.max_age of the outage plus two delays, in production time. One that is long enough
	// never expires. The tolerance keeps rounding from making it look too short.
	const toleranceSeconds = 1
	neededAge := (outageInRun(check) + 2*longestDelayInRun).Seconds() / scale
	if age := planned.Retry.MaxAge; age.Seconds() < neededAge-toleranceSeconds {
		timers = append(timers, profile.Timer{Key: "retry.max_age", Value: age})
	}
	if planned.Order.Policy == profile.OrderWaitForGap {
		timers = append(timers, profile.Timer{Key: "order.wait", Value: planned.Order.Wait})
	}

	if planned.HasBreaker() {
		// The window must still hold enough calls for the breaker to open, so its minimum depends on the run's rate.
		loaded := *planned
		loaded.Load.Rate = check.Request.Rate / float64(check.Plan.Asked.Stacks*check.Plan.Asked.Queues)
		window, openFor := loaded.BreakerTimers()

		// The load keeps its rate, so a breaker that probes more often spends more attempts on each message.
		const minProbes = 10
		openFor.Min = min(openFor.Value, outageInRun(check)/minProbes)
		timers = append(timers, window, openFor)
	}
	return timers
}

// outageInRun returns the length of the outage in the run.
func outageInRun(check *plan.Check) time.Duration {
	return model.Seconds(check.Request.Outage.Seconds() * check.TimeScale).Round(time.Millisecond)
}

// scaleText returns a clause that says how the outage was shortened, or "" if it was not. It gives
// the measured length, since the restart of the database adds to the outage.
func scaleText(check *plan.Check, r *result.Result) string {
	if check.TimeScale == 1 {
		return ""
	}
	if check.Request.Outage == 0 {
		return ", shortened by a factor of " + format.Exact(check.TimeScale) + "; in production time"
	}

	length := outageInRun(check).Seconds()
	if len(r.Faults) > 0 {
		length = r.Faults[0].EndSeconds - r.Faults[0].StartSeconds
	}
	return fmt.Sprintf(", with an outage of %s shortened to %s; in production time",
		result.DurationText(length/check.TimeScale), result.DurationText(length))
}
