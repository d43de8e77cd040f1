package plan

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Certainty says how far a plan can be trusted.
type Certainty struct {
	Level       string   `json:"level"`  // good, fair or poor
	Margin      float64  `json:"margin"` // share by which handlers and servers may be slower than measured
	Reasons     []string `json:"reasons"`
	Calibration []string `json:"calibration"` // ids of the results
	LeftOut     []string `json:"left_out"`    // results that were not used, and why
	Hardware    string   `json:"hardware"`    // for which the plan holds
	Bottlenecks []string `json:"bottlenecks"` // what limited the results
	Ignored     []string `json:"ignored"`     // settings that the model does not follow
}

// Levels of certainty.
const (
	Good = "good"
	Fair = "fair"
	Poor = "poor"
)

// minMargin is by how much two runs of one setting differ on an idle machine; one run alone may be further from the next.
const (
	minMargin  = 0.1
	loneMargin = 0.2
	maxMargin  = 0.5 // beyond that the runs were not of one system, which a reason says
)

// otherSize is the factor from which bodies are no longer of the size that was measured.
const otherSize = 1.5

// margin returns the share by which everything may be slower than measured.
func (c *Calibration) margin() float64 {
	if len(c.Used) == 1 {
		return loneMargin
	}
	spread := c.Spread
	if c.measured != nil { // of a handler's whole time: its own work did not vary
		database := (c.Database.Mean() - c.distance).Seconds()
		spread *= database / (database + meanWork(c.measured))
	}
	return math.Min(maxMargin, math.Max(minMargin, spread/2))
}

func (c *Certainty) doubt(format string, args ...any) {
	c.Reasons = append(c.Reasons, fmt.Sprintf(format, args...))
}

// grade sets the level. An ignored setting can make every figure wrong.
func (c *Certainty) grade() {
	switch {
	case len(c.Ignored) > 0:
		c.doubt("the plan ignores %s", strings.Join(c.Ignored, ", "))
		c.Level = Poor
	case len(c.Reasons) > 0:
		c.Level = Fair
	default:
		c.Level = Good
	}
}

// certainty gathers what makes the plan unsure.
func (w *planner) certainty(f *Forecast) {
	c := w.c
	out := Certainty{
		Margin: c.margin(), Reasons: append([]string{}, w.plan.Certainty.Reasons...), Calibration: c.Used, LeftOut: append([]string{}, c.LeftOut...),
		Hardware: c.Hardware, Bottlenecks: bottlenecks(c.throughputs), Ignored: append(append([]string{}, f.Missing...), ignored(w.p, c.measured)...),
	}
	out.doubtRuns(c.throughputs)
	if c.Spread > maxMargin && c.Spread*c.Database.Mean().Seconds() > minMargin*meanWork(w.p) {
		out.doubt("the time in the database differs by %s between the runs: some ran close to the limit, or on a busy machine", percent(c.Spread))
	}
	if asked, measured := float64(w.ask.Size), float64(c.Size); asked > 0 && max(asked, measured) > otherSize*min(asked, measured) {
		out.doubt("the runs had bodies of %d bytes: %d bytes count for the disk, but not for the speed of handlers and servers", c.Size, w.ask.Size)
	}
	if windowFills(w.p, c) {
		out.doubt("%s", windowDoubt)
	}
	for _, objective := range f.leftToChance(w.ask.SLOs) {
		out.doubt("%s holds in some simulated runs and not in others", objective)
	}
	out.grade()
	w.plan.Certainty = out
}

// doubtRuns adds what the runs themselves leave unknown.
func (c *Certainty) doubtRuns(runs []throughput) {
	if len(runs) == 1 {
		c.doubt("there is only one run, so the variation between runs is unknown")
	}
	has := func(is func(*result.Bottleneck) bool) bool {
		return slices.ContainsFunc(runs, func(t throughput) bool { return is(t.Result.Bottleneck) })
	}
	if has(func(b *result.Bottleneck) bool { return b == nil }) {
		c.doubt("results of an earlier release have no stages, so it is unknown whether a client or a server limited them")
	}
	if has(func(b *result.Bottleneck) bool { return b != nil && b.Name == result.BottleneckUnclear }) {
		c.doubt("the bottleneck of a run is unclear, so the model may lack it")
	}
	c.doubtMachine(runs)
	if has(func(b *result.Bottleneck) bool { return b.Named() && b.Name == result.BottleneckRowLock }) {
		c.doubt("a run waited for row locks, which the model does not have: more handlers may not help")
	}
}

// doubtMachine names the runs in which spillway itself was short of CPU.
func (c *Certainty) doubtMachine(runs []throughput) {
	starved := 0
	for _, t := range runs {
		if slices.ContainsFunc(t.Result.Findings, result.Finding.OwnLimit) {
			starved++
		}
	}
	if starved > 0 {
		c.doubt("spillway was short of CPU in %s, so the system may be faster than measured", result.Runs(starved))
	}
}

const windowDoubt = "the publishers' confirm window fills at this rate, which the model does not have: raise load.confirm_window or load.publishers"

// windowFills reports whether publishes would wait for room among the unconfirmed ones, because the broker is far away.
func windowFills(p *profile.Profile, c *Calibration) bool {
	const bursts = 2
	return bursts*p.Load.Rate*c.brokerDelay.Seconds() > float64(p.Load.Publishers*p.Load.ConfirmWindow)
}

// By how much a run may differ from the calibration on the same machine. Servers answer more slowly when they are nearly idle or busy,
// and a sleeping handler wakes late.
const (
	serversVary = 1.5
	workDrift   = 1.02
)

// findUnsure notes the measures that a run may miss by more than 15 %, and why.
func (f *Forecast) findUnsure(p *profile.Profile, c *Calibration, events float64) error {
	varied := c.slower(serversVary)
	varied.Ceiling, varied.Curve = c.Ceiling, c.Curve
	if p.Network.DatabaseDelay > 0 {
		late := time.Duration(roundTrips(p)) * timerResolution / 2
		varied.Database, varied.between = shifted(varied.Database, late), shifted(varied.between, late)
	}
	slow, err := predict(slowerWork(p, workDrift), varied, events, fewestRuns)
	if err != nil {
		return err
	}
	all := ""
	switch applied := f.Result.Rates.Applied; {
	case len(f.Missing) > 0:
		all = "the model ignores " + strings.Join(f.Missing, ", ")
	case applied != nil && c.Seen > 0 && c.exceeds(*applied):
		all = "no run reached more than " + perSecond(c.Seen)
	case windowFills(p, c):
		all = windowDoubt
	}
	f.unsure = map[string]string{}
	for _, m := range f.Measures() {
		from, to := m.Between()
		other := numberAt(slow.Result, m.Path)
		switch {
		case all != "":
			f.unsure[m.Path] = all
		case from != to:
			f.unsure[m.Path] = "it varies from run to run"
		case other == nil || math.Abs(*other-m.Value) > told*m.Value:
			f.unsure[m.Path] = "a small change in the speed of handlers or servers moves it"
		}
	}
	return nil
}

// leftToChance returns the objectives that hold in some of the simulated runs and not in others.
func (f *Forecast) leftToChance(slos []profile.Threshold) (open []string) {
	if f.Least == nil {
		return nil
	}
	least, greatest := judge(slos, f.Least), judge(slos, f.Greatest)
	for i := range slos {
		if least[i].OK != greatest[i].OK {
			open = append(open, least[i].Expression)
		}
	}
	return open
}
