package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/result"
)

// throughput is the rate that one run reached.
type throughput struct {
	Run

	rate       float64 // effects per second: with a backlog if it had one, else over its load
	backlogged bool
}

func throughputOf(r Run) throughput {
	t := throughput{Run: r, rate: backloggedRate(r)}
	if b := r.Result.Backlog; b != nil && b.ProcessedPerSecond != nil && t.rate == 0 {
		t.rate = *b.ProcessedPerSecond
	}
	t.backlogged = t.rate > 0
	if applied := cmp.Or(r.Result.Rates.Applied, r.Result.Rates.Settled); applied != nil {
		t.rate = max(t.rate, *applied)
	}
	return t
}

// minBacklogged is the number of seconds with a backlog from which they show a throughput.
const minBacklogged = 3

// backloggedRate returns the effects per second while the work queue held more messages than there are handlers, and no fault
// was active. It is 0 if that was hardly ever so.
func backloggedRate(r Run) float64 {
	s, err := result.ReadSeries(r.Result.Dir)
	if err != nil {
		return 0 // a result without its series is good for the rest
	}
	handlers := float64(r.Profile.Workers.Count * r.Profile.Workers.Concurrency)
	elapsed, ready, applied, refused := s.Numbers[result.ElapsedColumn], s.Numbers["ready"], s.Numbers["applied"], s.Numbers["refused"]
	if ready == nil || applied == nil {
		return 0
	}
	steps, effects, during := 0, 0.0, 0.0
	for i := 1; i < s.Steps(); i++ {
		full := ready[i-1] > handlers && ready[i] > handlers // false for NaN, which is unknown
		state := wordOf(s, "breaker_state", i)
		if !full || state == "open" || state == "half-open" || wordOf(s, "fault", i) != "" || math.IsNaN(applied[i]) {
			continue
		}
		steps, effects, during = steps+1, effects+applied[i], during+elapsed[i]-elapsed[i-1]
		if i < len(refused) && !math.IsNaN(refused[i]) { // unknown of a user's service
			effects += refused[i]
		}
	}
	if steps < minBacklogged {
		return 0
	}
	return effects / during
}

// wordOf returns a cell of text; "" where the whole column is empty.
func wordOf(s *result.Series, column string, row int) string {
	if words := s.Words[column]; words != nil {
		return words[row]
	}
	return ""
}

// findCeiling takes the servers' limit from the runs that saturated one. Any other run shows only what they can do at least.
func (c *Calibration) findCeiling() {
	for _, t := range c.throughputs {
		if t.Result.Bottleneck.Server() && len(t.Result.Faults) == 0 {
			c.Ceiling = max(c.Ceiling, t.rate)
		}
	}
	if c.Seen > (1+minMargin)*c.Ceiling { // another run went clearly beyond it
		c.Ceiling = 0
		return
	}
	c.Ceiling = c.Seen
	c.fitCurve()
}

// fitCurve fits throughput over handlers to the runs in which handlers or servers were the limit.
func (c *Calibration) fitCurve() {
	var points []queueing.Point
	for _, t := range c.throughputs {
		b, w := t.Result.Bottleneck, &t.Profile.Workers
		limited := b.Server() || b.Named() && b.Name == result.BottleneckConcurrency
		if !limited || !t.backlogged || w.Service.Slots > 0 || t.Profile.Network != c.throughputs[0].Profile.Network {
			continue
		}
		if len(points) == 0 {
			c.curveWork = meanWork(t.Profile)
		}
		if !alikeWork(meanWork(t.Profile), c.curveWork) {
			return
		}
		points = append(points, queueing.Point{Concurrency: float64(w.Count * w.Concurrency), Throughput: t.rate})
	}
	if curve, err := queueing.FitUSL(points); err == nil {
		c.Curve = &curve
	}
}

// asSeen returns the calibration for servers that do what they were seen to do and no more.
func (c *Calibration) asSeen() *Calibration {
	out := *c
	out.Ceiling, out.atLeast = c.Seen, true
	return &out
}

// metLimit reports whether Ceiling is the limit of broker and database, and not only the most that they had to do.
func (c *Calibration) metLimit() bool { return c.Ceiling > 0 && !c.atLeast }

// ceiling returns the most effects per second that the servers get through for so many handlers, which have so much work of their own; 0 when it is not
// known. A curve does not go beyond the highest that was measured: fitted to handlers that never waited for each other, it has no end. Its handlers had
// work of their own, too, so that it says nothing of others.
func (c *Calibration) ceiling(handlers int, work float64) float64 {
	if c.Curve == nil || !alikeWork(work, c.curveWork) {
		return c.Ceiling
	}
	queues := max(1, c.queues)
	most := c.Curve.Throughput(float64(handlers*queues)) / float64(queues)
	if c.Ceiling > 0 {
		return min(most, c.Ceiling)
	}
	return most
}

// workTolerance is the share by which the mean work of two handlers may differ and count as the same.
const workTolerance = 0.05

// alikeWork reports whether two mean times of work are the same. A millisecond is lost in the time in the database.
func alikeWork(a, b float64) bool {
	return math.Abs(a-b) <= max(workTolerance*max(a, b), time.Millisecond.Seconds())
}

// seenTolerance is the factor by which a rate may exceed the highest measured one and still count as measured.
const seenTolerance = 1.05

// exceeds reports whether no run shows that one broker and database sustain a rate, nor that they do not.
func (c *Calibration) exceeds(rate float64) bool { return !c.metLimit() && rate > seenTolerance*c.Seen }

// unmeasured says that a plan needs more of the servers than any run shows.
func (c *Calibration) unmeasured() string {
	fastest := slices.MaxFunc(c.throughputs, func(a, b throughput) int { return cmp.Compare(a.rate, b.rate) })
	return fmt.Sprintf("the plan needs more than %s from one broker and database. That is the most that any run reached (%s)",
		perSecond(c.Seen), limitText(fastest.Result.Bottleneck))
}

// limitText says what limited a run, and whose limit that is.
func limitText(b *result.Bottleneck) string {
	switch {
	case b == nil:
		return "bottleneck unknown: a result without stages"
	case b.Name == result.BottleneckNone:
		return "no bottleneck: it was not offered more"
	case !b.Named():
		return "bottleneck unclear"
	case b.Server():
		return "the " + b.Name + " was saturated"
	case slices.Contains([]string{result.BottleneckRowLock, result.BottleneckDatabaseDistance, result.BottleneckBrokerAlarm}, b.Name):
		return "bottleneck " + b.Name + ", not a saturated server"
	default:
		return "bottleneck " + b.Name + ": a client's limit, not a server's"
	}
}

// bottlenecks lists what limited the runs, each kind once with its highest throughput.
func bottlenecks(all []throughput) []string {
	var kinds []string
	runs, most := map[string]int{}, map[string]float64{}
	for _, t := range all {
		kind := limitText(t.Result.Bottleneck)
		if runs[kind]++; runs[kind] == 1 {
			kinds = append(kinds, kind)
		}
		most[kind] = max(most[kind], t.rate)
	}
	out := make([]string, len(kinds))
	for i, kind := range kinds {
		out[i] = fmt.Sprintf("%s, up to %s (%s)", result.Runs(runs[kind]), perSecond(most[kind]), kind)
	}
	return out
}
