package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// outagePlanner finds retry settings for a user's service. It simulates the service with the capacity of instancePlanner.
type outagePlanner struct {
	*instancePlanner

	shown, current retries      // as the runs show them, and as the plan takes them
	service        serviceModel // without capacity and prefetch; see modelOf
	mostRetries    int          // of a message in the runs
	chosen         choice
}

// choice is a number of instances with their retry settings.
type choice struct {
	count   int
	retries retries
	prediction
}

// outageKeys are the profile keys that may differ between the runs, besides loadKeys.
var outageKeys = []string{tiersKey, "retry", "topology.time_scale", "service.dependency.down", "service.dependency.busy"}

func (r *Request) checkServiceOutage(p *profile.Profile) error {
	for _, t := range r.SLOs {
		if !slices.Contains(servicePaths, t.Path) {
			return fmt.Errorf("%q %w: in an outage of your own service, a plan predicts %s", t.Path, ErrNoMetric, strings.Join(servicePaths, ", "))
		}
	}
	switch {
	case p.Broker != profile.BrokerRabbitMQ:
		return fmt.Errorf("an outage %w: the runs were on %w", ErrRequest, ErrOtherBroker)
	case r.OutageOf == OfDependency && !p.Service.Has(profile.SourceHTTP):
		return fmt.Errorf("%w: --outage-of dependency needs runs with {{dependency}} in service.env or service.files", ErrRequest)
	case r.OutageOf != OfDependency && !p.Service.UsesDatabase():
		return fmt.Errorf("%w: the service does not use the run's database; for an outage of {{dependency}}, add --outage-of dependency", ErrRequest)
	default:
		return nil
	}
}

// newOutagePlanner takes the service's attempts and retry settings from the runs and from the request.
func (ip *instancePlanner) newOutagePlanner() (*outagePlanner, error) {
	stated, err := statedRetries(ip.req.StatedRetries)
	if err != nil {
		return nil, err
	}
	op := &outagePlanner{instancePlanner: ip}
	op.shown, op.mostRetries = shownRetries(ip.runs)
	op.current = stated.or(passedRetries(ip.p)).or(op.shown)
	if len(stated.or(passedRetries(ip.p)).delays) == 0 && op.current.known() && op.current.attempts > op.mostRetries+1 {
		ip.plan.Certainty.AddCaveat("no message had more than %d retries in a run, so later ones are taken to have the same delay", op.mostRetries)
	}
	op.calibrateAttempts()
	return op, nil
}

// planOutage fills in the plan for an outage.
func (ip *instancePlanner) planOutage() error {
	op, err := ip.newOutagePlanner()
	if err != nil {
		return err
	}
	if op.service.success == 0 || !op.current.known() {
		op.requestOutage(op.whyUnknown())
		return nil
	}
	if err := op.decide(); err != nil {
		return err
	}
	ip.plan.outage = op
	return op.addCertainty()
}

// calibrateAttempts takes the times and failures of attempts from the runs.
func (op *outagePlanner) calibrateAttempts() {
	m := &op.service
	if m.success, m.failure = attemptTimes(op.runs); m.failure == 0 {
		m.failure = m.success
	}
	m.failShare = op.p.Service.Dependency.Refused()
	if m.failShareKnown = m.failShare > 0 || slices.ContainsFunc(op.runs, showsFailShare); !m.failShareKnown {
		op.plan.Certainty.AddCaveat("every run had a fault, so it is unknown how often attempts fail without one; the plan assumes never")
	}
	if share, differs := shownFailShare(op.runs); differs && !op.req.SetByUser("service.dependency") {
		m.failShare = share
		op.plan.Notes = append(op.plan.Notes, format.Share(share)+" of the attempts failed in the runs without faults, which the plan assumes")
	}
}

// modelOf returns the model of a number of instances.
func (op *outagePlanner) modelOf(count int) serviceModel {
	m := op.service
	m.prefetch, m.capacity = count*prefetchOf(op.runs[0].Run), op.capacity(count)
	if m.maxCapacity = m.capacity; !op.saturated() {
		m.maxCapacity = max(m.capacity, float64(cmp.Or(m.prefetch, maxSimulatedPrefetch))/m.success.Seconds())
	}
	return m
}

func (op *outagePlanner) saturated() bool {
	return slices.ContainsFunc(op.plan.Instances, func(r InstanceRow) bool { return r.Saturated })
}

func (op *outagePlanner) scenarioOf(r retries) scenario {
	outage := op.req.Outage
	return scenario{rate: op.req.Rate, arrivals: op.plan.Asked.Arrivals, from: BeforeOutage, outage: outage, load: BeforeOutage + (1+LoadAfterFactor)*outage + ExtraLoadTime, retries: r}
}

// misses returns why figures are not good enough. Without an objective on parked messages, there must be none.
func (op *outagePlanner) misses(f *Figures, source string) []string {
	r := f.asResult()
	out := MissedObjectives(result.Evaluate(op.req.SLOs, r), source)
	if r.Messages.Parked > 0 && !op.req.LimitsParked() {
		out = append(out, format.Count(r.Messages.Parked)+" messages are parked after their last retry")
	}
	return out
}

func (op *outagePlanner) meets(f *Figures) bool { return len(op.misses(f, "")) == 0 }

// withEnoughAttempts returns settings whose attempts outlast the outage, with so many more that chance parks a message in fewer
// than one of a hundred outages.
func (op *outagePlanner) withEnoughAttempts(delays []time.Duration) retries {
	r := retries{delays: delays}
	const slack = 1.05 // an outage does not end on time
	r.attempts = r.failuresIn(seconds(slack*op.req.Outage.Seconds())) + 1
	for spare := 1; r.attempts < MaxAttempts && ParkedIn(op.req.Outage, op.req.Rate, op.service.failShare, spare) >= 0.01; spare++ {
		r.attempts++
	}
	r.attempts = min(MaxAttempts, max(r.attempts, op.current.attempts, AttemptsFor(op.req.Rate, op.service.failShare)))
	return r
}

// search tries the current settings and then every alternative. It returns the first that meet the objectives in every simulated
// run, or else the first that do in most, or else those with the lowest oldest age.
func (op *outagePlanner) search(m serviceModel) (best choice, found bool, err error) {
	candidates := []retries{op.current}
	for _, delays := range alternatives(op.current.delays) {
		candidates = append(candidates, op.withEnoughAttempts(delays))
	}
	for i, r := range slices.CompactFunc(candidates, retries.equal) {
		c := choice{retries: r}
		if c.median, err = m.simulate(op.scenarioOf(r), 0, SearchEvents); err == nil && op.isClose(&c.median) {
			c.prediction, err = m.predict(op.scenarioOf(r))
		}
		switch met := err == nil && op.meets(&c.median); {
		case err != nil, met && op.meets(&c.greatest):
			return c, met, err
		case !found && (met || i == 0 || c.closerThan(best)):
			best, found = c, met
		}
	}
	return best, found, nil
}

// isClose reports whether figures would meet the objectives if they were a quarter better, so that other runs may meet them.
func (op *outagePlanner) isClose(f *Figures) bool {
	const better = 0.75
	return op.meets(f) || op.meets(&Figures{
		OldestAgeMaxSeconds: result.Number(better * *f.OldestAgeMaxSeconds), PeakReturnsPerSecond: result.Number(better * *f.PeakReturnsPerSecond),
		Parked: result.Number(max(0, better**f.Parked-1)), ParkedPerDay: f.ParkedPerDay,
	})
}

func (c choice) closerThan(other choice) bool {
	return cmp.Or(cmp.Compare(*c.median.Parked, *other.median.Parked), cmp.Compare(*c.median.OldestAgeMaxSeconds, *other.median.OldestAgeMaxSeconds)) < 0
}

// counts returns the numbers of instances to try: the profile's, and more as long as they add capacity.
func (op *outagePlanner) counts() []int {
	n, limit := op.p.Service.Count, maxInstances
	counts := []int{n}
	for op.saturated() && !op.req.SetByUser("service.count") && n < limit && op.capacity(min(limit, 2*n)) > op.capacity(n) {
		n = min(limit, 2*n)
		counts = append(counts, n)
	}
	return counts
}

// choose searches with the fewest instances that suffice. If none do, the choice is the closest miss of the most.
func (op *outagePlanner) choose() (found bool, err error) {
	counts := slices.DeleteFunc(op.counts(), func(n int) bool { return op.req.Rate > MaxUtilisation*op.capacity(n) })
	if len(counts) > 2 { // if the most do not suffice, no others need a search
		counts = slices.Insert(counts, 1, counts[len(counts)-1])
	}
	for i, n := range counts {
		op.chosen, found, err = op.search(op.modelOf(n))
		op.chosen.count = n
		if isProbe := i == 1 && len(counts) > 2; err != nil || found != isProbe {
			break
		}
	}
	return found, err
}

// decide sets the verdict, the settings and the figures.
func (op *outagePlanner) decide() error {
	plan := op.plan
	found, err := op.choose()
	if err == nil {
		err = op.addRows(found)
	}
	if err != nil {
		return err
	}
	if plan.Met = found; found {
		op.recommend()
		return nil
	}
	if !op.saturated() {
		if _, found, err = op.search(op.modelOf(op.p.Service.Count).atBest()); found || err != nil {
			op.requestCapacityRun()
			return err
		}
	}
	c := &op.chosen
	if c.count == 0 {
		most := slices.Max(op.counts())
		plan.Misses = []string{fmt.Sprintf("service.count=%d handles %s, which is not enough", most, format.Rate(op.capacity(most)))}
		return nil
	}
	plan.Objectives = result.Evaluate(op.req.SLOs, c.median.asResult())
	plan.Misses = []string{fmt.Sprintf("no delays from %s to %s help; at best, with %s and service.count=%d, %s",
		DelayNames(roundDelays[:1]), DelayNames(roundDelays[len(roundDelays)-1:]), c.retries, c.count, strings.Join(op.misses(&c.median, "expected"), ", and "))}
	return nil
}

// addRows adds the figures of the current settings, and of the chosen ones if they differ.
func (op *outagePlanner) addRows(found bool) (err error) {
	now := choice{count: op.p.Service.Count, retries: op.current}
	if m := op.modelOf(now.count); op.req.Rate < m.capacity {
		now.prediction, err = m.predict(op.scenarioOf(now.retries))
	}
	op.plan.Retries = []RetryRow{now.row("current")}
	if found && (op.chosen.count != now.count || !op.chosen.retries.equal(now.retries)) {
		op.plan.Retries = append(op.plan.Retries, op.chosen.row("recommended"))
	}
	return err
}

func (c *choice) row(name string) RetryRow {
	row := RetryRow{
		Name: name, Instances: c.count, DelaysSeconds: []float64{}, Attempts: c.retries.attempts, SurvivesSeconds: c.retries.survives().Seconds(),
		Simulated: c.median, Least: c.least, Greatest: c.greatest,
	}
	for _, d := range c.retries.delays {
		row.DelaysSeconds = append(row.DelaysSeconds, d.Seconds())
	}
	return row
}

// recommend makes the choice the plan's settings.
func (op *outagePlanner) recommend() {
	plan, c := op.plan, &op.chosen
	plan.Simulated, plan.Least, plan.Greatest = c.median, c.least, c.greatest
	plan.Objectives = result.Evaluate(op.req.SLOs, c.median.asResult())
	reason := func(changed bool, why string) string {
		if changed {
			return why
		}
		return "unchanged"
	}
	if len(c.retries.delays) > 0 {
		plan.Settings = append(plan.Settings,
			Setting{tiersKey, c.retries.tiersValue(), reason(!slices.Equal(c.retries.delays, op.current.delays), "the closest to the current delays that meet every objective")})
	}
	plan.Settings = append(plan.Settings,
		Setting{attemptsKey, strconv.Itoa(c.retries.attempts), reason(c.retries.attempts != op.current.attempts, "with fewer, the outage or a chance failure after it parks messages")})
	op.addDemand(c.count, op.req.Rate, nil, 0)
	plan.Met = len(plan.Misses) == 0
	if c.count != op.p.Service.Count {
		plan.Settings = append(plan.Settings, Setting{"service.count", strconv.Itoa(c.count), "no delays meet every objective with half as many instances"})
	}
}

// Lengths of the runs that a plan asks for.
const (
	probeOutage  = 20 * time.Second
	probeBacklog = 10 * time.Second
)

const stateRetries = "state them with --set '" + tiersKey + "=[30s, 5m]' --set " + attemptsKey + "=N"

// whyUnknown says what the runs do not show of the service's retries.
func (op *outagePlanner) whyUnknown() string {
	switch {
	case op.service.success == 0:
		return "no run timed the service's attempts, which takes a run of this release with the wire observer, and its commits or service.done"
	case len(op.current.delays) == 0 && op.mostRetries > 0:
		return "the retries show no delays, since they waited in the service's process or behind a backlog; lower load.rate, or, if they wait at the broker, " + stateRetries
	case len(op.current.delays) == 0:
		return "no run shows the service's retry delays; run an outage, or " + stateRetries
	default:
		return fmt.Sprintf("no run used up a message's attempts, of which there are at least %d; run a longer outage, or state them with --set %s=N", op.mostRetries+1, attemptsKey)
	}
}

// requestOutage proposes a shortened outage, which shows what the runs do not.
func (op *outagePlanner) requestOutage(why string) {
	scale := min(1, RoundedUp(probeOutage.Seconds()/op.req.Outage.Seconds()))
	op.plan.MissingRunSets = []string{
		"topology.time_scale=" + format.Exact(scale), op.req.faultSet(checkWarmup, seconds(scale*op.req.Outage.Seconds())), "expect.parked=any",
		"load.backlog=0", "load.duration=" + (2 * probeOutage).String(),
	}
	if op.p.Load.Rate == 0 { // the runs had only a backlog
		op.plan.MissingRunSets = op.outageProbe()
	}
	op.plan.Certainty.Grade()
	op.plan.MarkUndecided(why)
}

// requestCapacityRun proposes a backlog, which shows how fast the service can work.
func (op *outagePlanner) requestCapacityRun() {
	m := op.modelOf(op.p.Service.Count)
	backlog := probeBacklog.Seconds() * min(m.maxCapacity, 20*m.capacity)
	op.plan.MissingRunSets = []string{"load.backlog=" + format.Exact(math.Ceil(RoundedUp(backlog))), "faults=[]"}
	op.plan.Undecided = "no run saturated the service, and the " + format.Rate(m.capacity) + " that it handled are not enough"
}

// faultSet returns the --set argument for the request's kind of outage. As in the drill
// database-outage, a database that spillway cannot stop has its connections reset instead.
func (r *Request) faultSet(from, length time.Duration) string {
	kind := profile.FaultPostgresStop
	switch {
	case r.OutageOf == OfDependency:
		kind = profile.FaultDependencyDown
	case r.ExternalDatabase:
		kind = profile.FaultReset + ", target: " + profile.TargetDatabase
	}
	return fmt.Sprintf("faults=[{kind: %s, from: %s, for: %s}]", kind, from, length.Round(time.Millisecond))
}

// takenDownBy returns OfDatabase or OfDependency, or "" if the fault is no outage of either.
func takenDownBy(f profile.Fault) string {
	switch {
	case f.Kind == profile.FaultDependencyDown:
		return OfDependency
	case f.Kind == profile.FaultPostgresStop, f.Kind == profile.FaultReset && f.Target == profile.TargetDatabase:
		return OfDatabase
	default:
		return ""
	}
}
