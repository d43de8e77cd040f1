package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// instancePlanner builds a plan for a user's service. Its handlers cannot be observed, so its
// throughput is interpolated between the measured instance counts.
type instancePlanner struct {
	req       Request
	p         *profile.Profile
	runs      []Throughput
	plan      *Plan
	mayDiffer []string // the profile keys in which the runs may differ
	// shared is the row that reached a limit which all instances share, and limit describes that.
	shared       *InstanceRow
	limit        string
	extrapolated bool   // the plan has more instances than any run
	doubt        string // why the plan is undecided, if nothing misses
}

// maxInstances bounds the fleet that a plan considers.
const maxInstances = 100_000

// BuildInstances plans service.count for a user's service. With runs at only one count the plan is
// undecided, and Plan.MissingRunSets describes the missing run, unless they reached a shared limit.
// With an outage at a constant rate it plans the retry settings instead, for which one count is enough.
// Errors wrap ErrRequest, ErrNoMetric or ErrNoRun.
func BuildInstances(req Request, p *profile.Profile, runs []Run) (*Plan, error) {
	if err := req.Check(p); err != nil {
		return nil, err
	}
	ip := &instancePlanner{req: req, p: p, plan: New(req), mayDiffer: loadKeys}
	if req.Outage > 0 || req.HasTraffic() {
		ip.mayDiffer = slices.Concat(loadKeys, outageKeys)
	}
	ip.plan.Asked.SizeBytes, ip.plan.instances = 0, ip // the profile's message template determines the size
	if err := ip.selectRuns(runs); err != nil {
		return nil, err
	}
	ip.findSharedLimit()
	switch {
	case req.HasTraffic():
		return ip.plan, ip.planFleet()
	case req.Outage > 0:
		return ip.plan, ip.planOutage()
	case len(ip.plan.Instances) == 1 && ip.shared == nil:
		ip.requestRun()
	default:
		ip.decide()
	}
	return ip.plan, nil
}

func (r *Request) checkService(p *profile.Profile) error {
	switch {
	case r.Stacks > 1 || r.Queues > 1 || r.Disk > 0 || r.Memory > 0:
		return fmt.Errorf("%w: --brokers, --queues, --disk and --memory are for the built-in workers, not for your own service", ErrRequest)
	case r.StartTime < 0 || r.StartTime > Day || r.MaxConnections < 0 || r.Instances > maxInstances:
		return fmt.Errorf("%w: --start-time must be from 0 to 24 h, --max-connections 0 or more, and service.count at most %s", ErrRequest, format.Count(maxInstances))
	case r.Instances > 0 && r.Outage > 0 && !r.HasTraffic():
		return fmt.Errorf("%w: retry delays are planned for a service.count of up to %d; lower it and --rate alike", ErrRequest, MaxRunInstances())
	case len(p.Service.Command) == 0:
		return fmt.Errorf("%w: without service.command, spillway does not know how many instances ran; `spillway search` finds the rate that they sustain", ErrNoRun)
	}
	var fleet, outage error
	if r.HasTraffic() {
		fleet = r.checkFleet()
	}
	if r.Outage > 0 {
		outage = r.checkServiceOutage(p)
	}
	return cmp.Or(fleet, outage)
}

// loadKeys are the profile keys that may differ between the runs of one service.
var loadKeys = []string{"service.count", "seed", "faults", "drain", "load.rate", "load.duration", "load.warmup", "load.arrivals", "load.shape", "load.backlog"}

// selectRuns keeps the runs of the same service on the same hardware, and the highest throughput at each
// count.
func (ip *instancePlanner) selectRuns(runs []Run) error {
	c := Certainty{Margin: MinMargin, Reasons: []string{}, Excluded: []string{}}
	for _, r := range runs {
		t := ThroughputOf(r)
		if why := ip.exclusionReason(t); why != "" {
			c.Excluded = append(c.Excluded, r.Result.Run.ID+": "+why)
			continue
		}
		ip.runs, c.Calibration = append(ip.runs, t), append(c.Calibration, r.Result.Run.ID)
		ip.addRow(InstanceRow{r.Profile.Service.Count, t.Rate, t.saturated(), r.Result.Run.ID})
	}
	if len(ip.runs) == 0 {
		return fmt.Errorf("%w: %s", ErrNoRun, format.TruncatedList(c.Excluded))
	}
	slices.SortFunc(ip.plan.Instances, func(a, b InstanceRow) int { return a.Count - b.Count })
	c.Hardware, c.Bottlenecks = HardwareOf(ip.runs[0].Result), Bottlenecks(ip.runs)
	c.Ignored = append([]string{}, DifferingKeys(ip.p, ip.runs[0].Profile, ip.mayDiffer...)...)
	ip.plan.Certainty = c
	return nil
}

// exclusionReason returns why a run is excluded, or "" if it is used.
func (ip *instancePlanner) exclusionReason(t Throughput) string {
	switch {
	case !t.Profile.Service.Configured():
		return "it measured the built-in workers"
	case !t.Result.Measured() || t.Result.BrokeGuarantee():
		return "it is invalid, was interrupted, or broke a guarantee"
	case t.Result.Crashed():
		return "an instance crashed"
	case t.Result.HasFinding(result.CodeAutoAck) && result.OrZero(t.Result.Rates.Applied) == 0:
		return "under auto-ack, only its effects show how fast the service works; set service.done"
	case t.Rate == 0:
		return "it has no throughput"
	case len(ip.runs) == 0:
		return ""
	case slices.ContainsFunc(ip.runs, func(used Throughput) bool { return used.Result.Run.ID == t.Result.Run.ID }):
		return "it is a duplicate, and counts once"
	case HardwareOf(t.Result) != HardwareOf(ip.runs[0].Result):
		return fmt.Sprintf("it ran on other hardware or servers (%s)", HardwareOf(t.Result))
	}
	if keys := DifferingKeys(t.Profile, ip.runs[0].Profile, ip.mayDiffer...); len(keys) > 0 {
		return "it differs from the first run in " + format.TruncatedList(keys)
	}
	return ""
}

// keptUpRatio is the fraction of the confirmed publish rate that consumers must reach to count as
// keeping up.
const keptUpRatio = 0.9

// saturated reports whether the consumers fell behind without a fault, or did not finish a backlog.
func (t Throughput) saturated() bool {
	r := t.Result
	fellBehind := r.Rates.Confirmed != nil && t.Rate < keptUpRatio**r.Rates.Confirmed
	unfinished := r.Backlog != nil && slices.ContainsFunc(r.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleWork })
	unfinished = unfinished || r.AcksEarly() && r.HasFinding(result.CodeNotDrained)
	return t.Backlogged || len(r.Faults) == 0 && (fellBehind || unfinished)
}

func (ip *instancePlanner) addRow(row InstanceRow) {
	i := slices.IndexFunc(ip.plan.Instances, func(r InstanceRow) bool { return r.Count == row.Count })
	if i < 0 {
		ip.plan.Instances = append(ip.plan.Instances, row)
		return
	}
	switch existing := &ip.plan.Instances[i]; {
	case row.RatePerSecond > existing.RatePerSecond:
		row.Saturated = row.Saturated || existing.Saturated && row.RatePerSecond < (1+MinMargin)*existing.RatePerSecond
		*existing = row
	case row.Saturated && existing.RatePerSecond < (1+MinMargin)*row.RatePerSecond:
		existing.Saturated = true
	}
}

// requestRun proposes a run at another instance count, with enough load to saturate it.
func (ip *instancePlanner) requestRun() {
	only, count := ip.plan.Instances[0], ip.secondCount()
	rate := math.Ceil(probeOverload * only.RatePerSecond * float64(count) / float64(only.Count))
	ip.plan.MissingRunSets = []string{"service.count=" + strconv.Itoa(count), "load.rate=" + format.Exact(rate), "faults=[]"}
	ip.plan.Certainty.Grade()
	ip.plan.MarkUndecided(fmt.Sprintf("all runs have service.count=%d, so it is unknown how throughput grows with instances", only.Count))
}

// secondCount returns the number of instances to measure after runs at only one.
func (ip *instancePlanner) secondCount() int {
	only := ip.plan.Instances[0].Count
	if 2*only > MaxRunInstances() {
		return only / 2
	}
	return 2 * only
}

// enough reports whether count instances meet the request even if they are slower by the margin.
func (ip *instancePlanner) enough(count int) bool {
	capacity := ip.capacity(count) / (1 + MinMargin)
	return ip.req.Rate <= MaxUtilisation*capacity && (ip.req.Within == 0 || *ip.drainSeconds(capacity) <= ip.req.Within.Seconds())
}

// drainSeconds returns the seconds needed to drain the backlog at a throughput, or nil if it never drains.
func (ip *instancePlanner) drainSeconds(capacity float64) *float64 {
	if capacity <= ip.req.Rate {
		return nil
	}
	return result.Number(float64(ip.req.Backlog) / (capacity - ip.req.Rate))
}

// givenCount returns the service.count that the user has set, or 0.
func (ip *instancePlanner) givenCount() int {
	if ip.req.SetByUser("service.count") {
		return cmp.Or(ip.req.Instances, ip.p.Service.Count)
	}
	return ip.req.Instances
}

// recommendedCount returns the recommended number of instances, the reason, and whether that number is enough.
func (ip *instancePlanner) recommendedCount() (n int, reason string, enough bool) {
	if n = ip.givenCount(); n > 0 {
		drain := ip.drainSeconds(ip.capacity(n))
		return n, "as given with --set", drain != nil && len(MissedDrain(drain, ip.req.Within)) == 0
	}
	n = ip.p.Service.Count
	if ip.req.Backlog > 0 && ip.req.Within == 0 && ip.enough(n) {
		return n, "as measured; use --within to size the instances for a drain time", true
	}
	for n = 1; n <= maxInstances; n++ {
		if !ip.enough(n) {
			continue
		}
		if passing := ip.bestPassingRun(); passing != nil && passing.Profile.Service.Count > n {
			return passing.Profile.Service.Count, "the minimum with which a run met every objective at this rate", true
		}
		return n, fmt.Sprintf("the minimum that keeps up at no more than %s utilization, even if instances are %s slower", format.Percent(MaxUtilisation), format.Percent(MinMargin)), true
	}
	if ip.shared != nil {
		return ip.shared.Count, "the minimum that reached the limit which the instances share", false
	}
	return ip.fastest().Count, "the count with the highest measured throughput", false
}

func (ip *instancePlanner) fastest() InstanceRow {
	return slices.MaxFunc(ip.plan.Instances, func(a, b InstanceRow) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
}

// bestPassingRun returns the run with the fewest instances that met every objective at the
// requested rate or above, with comparable arrivals. It returns nil if there is none.
func (ip *instancePlanner) bestPassingRun() (best *Throughput) {
	for i, t := range ip.runs {
		comparableArrivals := t.Profile.Load.Arrivals == "poisson" || ip.plan.Asked.Arrivals != "poisson"
		if len(ip.req.SLOs) == 0 || !comparableArrivals || t.saturated() || RateTolerance*t.Rate < ip.req.Rate || !AllMet(result.Evaluate(ip.req.SLOs, t.Result)) {
			continue
		}
		if best == nil || t.Profile.Service.Count < best.Profile.Service.Count {
			best = &ip.runs[i]
		}
	}
	return best
}

// decide fills in the plan from runs at two or more instance counts, or at a shared limit.
func (ip *instancePlanner) decide() {
	plan := ip.plan
	n, reason, enough := ip.recommendedCount()
	plan.Settings = append(plan.Settings, Setting{"service.count", strconv.Itoa(n), reason})
	plan.Simulated, plan.Pessimistic = ip.figures(ip.capacity(n)), ip.figures(ip.capacity(n)/(1+MinMargin))
	ip.addDrainTable(n)
	plan.Objectives = ip.objectives(n)
	need := ip.req.Rate
	if ip.req.Backlog > 0 {
		need = ip.capacity(n)
	}
	if enough {
		ip.addDemand(n, ip.req.Rate, nil, 0)
	}
	switch {
	case !enough && (ip.shared != nil || plan.Instances[len(plan.Instances)-1].Saturated):
		plan.Misses = []string{ip.shortfall(n)}
	case !enough || ip.untested(need):
		ip.extrapolate(n)
	case !AllMet(plan.Objectives):
		ip.doubt = undecidedObjectives
	}
	plan.Met = enough && len(plan.Misses) == 0
	ip.conclude()
}

const undecidedObjectives = "objectives cannot be predicted for your own service, and no run at this rate and arrival pattern has met them"

// conclude grades a plan for a number of instances, and makes it undecided where it exceeds the runs.
func (ip *instancePlanner) conclude() {
	plan, c := ip.plan, &ip.plan.Certainty
	if slices.ContainsFunc(plan.Instances, func(r InstanceRow) bool { return !r.Saturated }) {
		c.AddCaveat("not every count was saturated, so fewer instances may be enough")
	}
	if len(ip.runs) == len(plan.Instances) {
		c.AddCaveat("there is only one run at each count, so the variation between runs is unknown")
	}
	c.AddCPUCaveat(ip.runs)
	c.Grade()
	switch {
	case len(c.Ignored) > 0:
		plan.Misses, plan.Assumption = []string{}, ""
		plan.MarkUndecided(ignoredReason(c.Ignored))
	case ip.doubt != "" && len(plan.Misses) == 0:
		plan.MarkUndecided(ip.doubt)
	}
}

func ignoredReason(settings []string) string {
	return "no run had " + strings.Join(settings, ", ") + ", which the plan cannot simulate"
}

// objectives returns the outcomes measured with at most n instances, or outcomes without values if
// there is no such run.
func (ip *instancePlanner) objectives(n int) []result.ThresholdOutcome {
	if passing := ip.bestPassingRun(); passing != nil && passing.Profile.Service.Count <= n {
		return result.Evaluate(ip.req.SLOs, passing.Result)
	}
	out := make([]result.ThresholdOutcome, len(ip.req.SLOs))
	for i, t := range ip.req.SLOs {
		out[i].Expression = t.Text
	}
	return out
}

func (ip *instancePlanner) figures(capacity float64) Figures {
	out := Figures{Utilisation: result.Number(ip.req.Rate / capacity)}
	if ip.req.Backlog > 0 {
		out.DrainSeconds = ip.drainSeconds(capacity)
	}
	return out
}

func (ip *instancePlanner) addDrainTable(planned int) {
	if ip.req.Backlog == 0 {
		return
	}
	for _, n := range DrainTableCounts(ip.plan.Instances[0].Count, planned, max(2*planned, MaxRunInstances())) {
		rate := ip.capacity(n)
		measured := n <= ip.plan.Instances[len(ip.plan.Instances)-1].Count
		ip.plan.Drain = append(ip.plan.Drain, DrainRow{Workers: n, Seconds: ip.drainSeconds(rate), RatePerSecond: rate, Measured: measured})
	}
}
