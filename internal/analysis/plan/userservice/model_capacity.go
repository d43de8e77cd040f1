package userservice

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// capacityCurve says how the throughput of a service grows with its instances.
type capacityCurve struct {
	rows []plan.InstanceRow // the highest throughput at each measured count, in ascending order of count

	// shared has the fewest instances that reached a limit which all share, such as a lock; nil if
	// none did. sharedLimit describes that limit.
	shared      *plan.InstanceRow
	sharedLimit string

	cpuBound bool // see wasShortOfCPUs
}

func calibrateCurve(runs []plan.Throughput) capacityCurve {
	var c capacityCurve
	for _, t := range runs {
		c.addRow(plan.InstanceRow{Count: t.Profile.Service.Count, RatePerSecond: t.Rate, Saturated: isSaturated(t), Run: t.Result.Run.ID})
	}
	slices.SortFunc(c.rows, func(a, b plan.InstanceRow) int { return a.Count - b.Count })
	c.shared, c.sharedLimit = c.findSharedLimit(runs)
	c.cpuBound = c.wasShortOfCPUs(runs)
	return c
}

// keptUpRatio is the fraction of the confirmed publish rate that consumers must reach to count as
// keeping up.
const keptUpRatio = 0.9

// isSaturated reports whether the consumers fell behind without a fault, or did not finish a backlog.
func isSaturated(t plan.Throughput) bool {
	r := t.Result
	fellBehind := r.Rates.Confirmed != nil && t.Rate < keptUpRatio**r.Rates.Confirmed
	unfinished := r.Backlog != nil && slices.ContainsFunc(r.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleWork })
	unfinished = unfinished || r.AcksEarly() && r.HasFinding(result.CodeNotDrained)
	return t.Backlogged || len(r.Faults) == 0 && (fellBehind || unfinished)
}

// addRow keeps the faster of two rows with one count. That counts as saturated if the slower one
// was, and came within the margin.
func (c *capacityCurve) addRow(row plan.InstanceRow) {
	i := slices.IndexFunc(c.rows, func(r plan.InstanceRow) bool { return r.Count == row.Count })
	if i < 0 {
		c.rows = append(c.rows, row)
		return
	}
	faster := c.rows[i]
	slower := row
	if slower.RatePerSecond > faster.RatePerSecond {
		faster, slower = slower, faster
	}
	faster.Saturated = faster.Saturated || slower.Saturated && faster.RatePerSecond < (1+plan.MinMargin)*slower.RatePerSecond
	c.rows[i] = faster
}

// findSharedLimit ignores a limit if another run was clearly faster.
func (c *capacityCurve) findSharedLimit(runs []plan.Throughput) (*plan.InstanceRow, string) {
	for _, row := range c.rows {
		for _, t := range runs {
			limit := t.Result.SharedLimit()
			if limit != "" && t.Profile.Service.Count == row.Count && isSaturated(t) && (1+plan.MinMargin)*t.Rate >= c.fastest().RatePerSecond {
				return &row, limit
			}
		}
	}
	return nil, ""
}

// wasShortOfCPUs reports whether the instances of the largest run slowed each other because the
// machine lacked CPUs. In production, they share no CPUs with each other or with the servers.
func (c *capacityCurve) wasShortOfCPUs(runs []plan.Throughput) bool {
	const (
		maxCPUShare  = 0.4 // of the machine, for the service
		maxWaitRatio = 0.5 // of spillway's own threads
	)
	if (1+plan.MinMargin)*ratePerInstance(c.largest()) >= ratePerInstance(c.rows[0]) {
		return false
	}
	r := runs[slices.IndexFunc(runs, func(t plan.Throughput) bool { return t.Result.Run.ID == c.largest().Run })].Result
	return result.OrZero(r.Process.ThreadWaitRatio) >= maxWaitRatio ||
		r.Service != nil && result.OrZero(r.Service.CPUCores) > maxCPUShare*float64(r.Environment.Host.CPUs)
}

// capacity returns the messages per second that n instances handle. It is interpolated between the
// measured counts, and extrapolated beyond them. Nothing is gained beyond a shared limit.
func (c *capacityCurve) capacity(n int) float64 {
	switch last := c.largest(); {
	case c.shared != nil && n >= c.shared.Count:
		return c.shared.RatePerSecond
	case n <= last.Count:
		i := slices.IndexFunc(c.rows, func(r plan.InstanceRow) bool { return r.Count >= n })
		return c.rows[i].RatePerSecond + c.slopeUpTo(i)*float64(n-c.rows[i].Count)
	case c.cpuBound: // with CPUs of its own, each instance is as fast as the first
		return float64(n) * ratePerInstance(c.rows[0])
	default:
		return last.RatePerSecond + c.extrapolatedGain()*float64(n-last.Count)
	}
}

// slopeUpTo returns the gain per instance between row i and the row before it.
func (c *capacityCurve) slopeUpTo(i int) float64 {
	var before plan.InstanceRow
	if i > 0 {
		before = c.rows[i-1]
	}
	return (c.rows[i].RatePerSecond - before.RatePerSecond) / float64(c.rows[i].Count-before.Count)
}

// extrapolatedGain returns what each instance beyond the largest run adds.
func (c *capacityCurve) extrapolatedGain() float64 {
	each := ratePerInstance(c.largest())
	switch gain := min(each, c.slopeUpTo(len(c.rows)-1)); {
	case !c.largest().Saturated:
		return each
	case gain < plan.MinMargin*each: // so small a gain is within the noise between two runs
		return 0
	default:
		return gain
	}
}

func ratePerInstance(r plan.InstanceRow) float64 { return r.RatePerSecond / float64(r.Count) }

func (c *capacityCurve) perInstance(n int) float64 { return c.capacity(n) / float64(n) }

func (c *capacityCurve) largest() plan.InstanceRow { return c.rows[len(c.rows)-1] }

func (c *capacityCurve) fastest() plan.InstanceRow {
	return slices.MaxFunc(c.rows, func(a, b plan.InstanceRow) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
}

func (c *capacityCurve) anySaturated() bool {
	return slices.ContainsFunc(c.rows, func(r plan.InstanceRow) bool { return r.Saturated })
}

// showsScaling reports whether the runs show what a further instance adds.
func (c *capacityCurve) showsScaling() bool { return len(c.rows) > 1 || c.shared != nil }

// untested reports whether no run reached a rate.
func (c *capacityCurve) untested(rate float64) bool {
	return rate > plan.RateTolerance*c.fastest().RatePerSecond
}

func (c *capacityCurve) untestedReason() string {
	fastest := c.fastest()
	return fmt.Sprintf("the plan needs more than %s, the highest rate that any run reached (service.count=%d)", format.Rate(fastest.RatePerSecond), fastest.Count)
}

// whyNoneSuffice explains why no number of instances is enough.
func (c *capacityCurve) whyNoneSuffice() string {
	if c.shared != nil {
		return c.whyTooFew(maxInstances)
	}
	if last := c.rows[len(c.rows)-2:]; c.capacity(maxInstances) <= last[1].RatePerSecond {
		return fmt.Sprintf("more instances do not help: %d handled %s, and %d handled %s",
			last[0].Count, format.Rate(last[0].RatePerSecond), last[1].Count, format.Rate(last[1].RatePerSecond))
	}
	return fmt.Sprintf("%s would handle %s, which is not enough", plan.InstancesText(maxInstances), format.Rate(c.capacity(maxInstances)))
}

// whyTooFew explains why n instances are not enough.
func (c *capacityCurve) whyTooFew(n int) string {
	if s := c.shared; s != nil && n >= s.Count {
		return fmt.Sprintf("more instances would share the same limit: at %s with service.count=%d, %s", format.Rate(s.RatePerSecond), s.Count, c.sharedLimit)
	}
	return fmt.Sprintf("service.count=%d handles %s, which is not enough", n, format.Rate(c.capacity(n)))
}
