// Package plan turns results into answers: how many workers a load needs, how long a backlog takes, what an outage does, and what breaks first.
//
// Calibrate reads how long handlers and servers took, Predict simulates any profile on them, and Make searches for the settings that an
// objective needs. Each answer comes from the simulation of internal/analysis/plan/sim and from the formulas of internal/analysis/plan/queueing; where they
// disagree, both are shown. MakeInstances answers for a user's service, from measured throughput alone. A Check compares a plan with a run.
// The package is pure but for reading the files of results. docs/plan.md lists what the model leaves out.
//
// Invariants: only a run that saturated a server shows that server's limit, and a plan that needs more than any run reached is undecided.
// Every profile key has a row in keys.go. A key that the user has set is never changed. A missed plan says why.
package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
)

// ErrAsk is wrapped by errors about what was asked.
var ErrAsk = errors.New("cannot be planned")

// Ask is what a plan is for.
type Ask struct {
	Rate   float64 // messages per second, in all
	Size   int     // bytes of a body
	Outage time.Duration
	SLOs   []profile.Threshold
	// Arrivals is how messages come, as in a profile. "" is at random: evenly spaced ones wait for nobody at a load at which others do.
	Arrivals string

	Stacks int       // brokers with a database each, like the measured ones, that share the load; at least 1
	Queues int       // work queues of each that share its load; at least 1
	Disk   float64   // bytes free on a broker's disk until its alarm; 0 is not known
	Memory float64   // bytes of memory that a broker may use until its alarm; 0 is not known
	Day    []float64 // the load over a day in equal parts, as shares of Rate; nil for none

	Backlog int64         // messages that wait at the start, in all; Rate may then be 0
	Within  time.Duration // in which they have to drain; 0 is no objective

	Fixed []string // paths of the keys that the user has set
}

// fixed reports whether the user has set a key, a key above it, or an item of it.
func (a *Ask) fixed(path string) bool {
	return slices.ContainsFunc(a.Fixed, func(set string) bool { return below(path, set) || below(set, path) })
}

// below reports whether a path is that of a key or lies below it.
func below(path, key string) bool { return path == key || strings.HasPrefix(path, key+".") }

// How finely the parts of a plan are simulated, in events: a fraction of a second each while looking for settings, some seconds at most for the
// figures that are shown.
const (
	searchEvents = 2e6
	FinalEvents  = 12e6
)

// planner is the work on one plan.
type planner struct {
	ask   Ask
	c     *Calibration
	slow  *Calibration     // the same, slower by the margin
	given *profile.Profile // before the plan's changes
	p     *profile.Profile // of one queue
	plan  *Plan

	found     *Forecast // of the settings that were found
	keepTiers bool      // shorter ones were tried in vain
	spare     int       // round trips of messages that the prefetch holds beyond the handlers
}

// Make plans. p has the settings to begin with, usually those of a measured run. Its errors wrap ErrAsk, ErrNoMetric or those of
// the packages that simulate; objectives that cannot be met are no error.
func Make(ask Ask, p *profile.Profile, c *Calibration) (*Plan, error) {
	if err := cmp.Or(ask.check(), ask.checkObjectives()); err != nil {
		return nil, err
	}
	if c.Seen == 0 {
		return nil, fmt.Errorf("no result %w: rates.applied_per_second", ErrNoMetric)
	}
	w, measured, err := choose(ask, p, c.at(p))
	if err != nil {
		return nil, err
	}
	if err := w.tell(); err != nil {
		return nil, err
	}
	if w.plan.Met && !measured {
		w.plan.leaveOpen(c.unmeasured())
	}
	return w.plan, nil
}

// choose finds the settings, and reports whether the runs show that the servers do what these need. The backlog of an outage drains at
// whatever rate there is, so it is planned at the highest measured one unless only that makes the plan fail.
func choose(ask Ask, p *profile.Profile, c *Calibration) (w *planner, measured bool, err error) {
	if ask.Outage > 0 && !c.metLimit() {
		if w, err = find(ask, p, c.asSeen()); err != nil || w.plan.Met {
			return w, true, err
		}
	}
	if w, err = find(ask, p, c); err != nil {
		return nil, false, err
	}
	return w, c.metLimit() || ask.Outage == 0 && !c.exceeds(w.peak()*float64(ask.Queues)), nil
}

// peak returns the most effects per second that the plan needs of one queue.
func (w *planner) peak() float64 {
	if w.ask.Backlog > 0 {
		return w.capacity() / w.work(1)
	}
	return w.p.Load.Rate * slices.Max(append([]float64{1}, w.ask.Day...))
}

// find looks for settings on servers with the limit of a calibration; without one they keep up with anything. Tiers that are shortened for an objective
// on the oldest message, and do not meet it, only make more retries: they stay as they were.
func find(ask Ask, p *profile.Profile, c *Calibration) (*planner, error) {
	w, err := findWith(ask, p, c, false)
	if err != nil || len(w.p.Topology.Tiers) == len(p.Topology.Tiers) || met(w.found.judge(agesOf(ask.SLOs))) {
		return w, err
	}
	return findWith(ask, p, c, true)
}

func findWith(ask Ask, p *profile.Profile, c *Calibration, keepTiers bool) (*planner, error) {
	own := *p
	w := &planner{ask: ask, c: c, slow: c.slower(1 + c.margin()), given: p, p: &own, plan: newPlan(ask), keepTiers: keepTiers}
	w.stacks()
	w.c, w.slow = w.c.shared(ask.Queues), w.slow.shared(ask.Queues)
	w.load()
	w.retries()
	if err := w.workers(); err != nil {
		return nil, err
	}
	w.plan.Misses = append(w.misses(w.found), refusals(p, w.plan)...)
	w.plan.Met = len(w.plan.Misses) == 0
	return w, nil
}

// with returns the planner for the same question on other servers, or with other settings.
func (w *planner) with(c *Calibration, p *profile.Profile) *planner {
	other := *w
	other.c, other.p = c, p
	return &other
}

// badDay returns the planner with handlers and servers slower by the margin.
func (w *planner) badDay() *planner { return w.with(w.slow, slowerWork(w.p, 1+w.c.margin())) }

// longestOutage bounds what a simulation keeps: ten steps for each second of four times as long.
const longestOutage = 24 * time.Hour

func (a *Ask) check() error {
	switch {
	case !(a.Rate > 0 || a.Rate == 0 && a.Backlog != 0) || math.IsInf(a.Rate, 0):
		return fmt.Errorf("%w: a rate of %v messages per second", ErrAsk, a.Rate)
	case a.Outage < 0 || a.Size < 0 || a.Stacks < 1 || a.Queues < 1:
		return fmt.Errorf("%w: --outage must not be negative, and --brokers and --queues must be 1 or more", ErrAsk)
	case a.Outage > longestOutage:
		return fmt.Errorf("%w: an outage of %v, and %v is the longest", ErrAsk, a.Outage, longestOutage)
	default:
		return cmp.Or(a.checkBacklog(), a.checkFixed())
	}
}

func (a *Ask) checkBacklog() error {
	switch {
	case a.Backlog < 0 || a.Within < 0:
		return fmt.Errorf("%w: --backlog and --within must not be negative", ErrAsk)
	case a.Within > 0 && a.Backlog == 0:
		return fmt.Errorf("%w: --within needs --backlog", ErrAsk)
	case a.Backlog > 0 && (a.Outage > 0 || a.Day != nil || len(a.SLOs) > 0):
		return fmt.Errorf("%w: --backlog with --outage, --day or --slo; its objective is --within", ErrAsk)
	default:
		return nil
	}
}

// checkFixed refuses a --set of a key that the question itself decides.
func (a *Ask) checkFixed() error {
	for _, key := range [][2]string{
		{"load.rate", "--rate"}, {"load.backlog", "--backlog"}, {"load.mode", "--rate"}, {"load.shape", "--day"}, {"faults", "--outage"}, {"thresholds", "--slo"},
	} {
		if a.fixed(key[0]) {
			return fmt.Errorf("%w: --set %s; use %s, or --predict for a whole profile", ErrAsk, key[0], key[1])
		}
	}
	return nil
}

func (a *Ask) checkObjectives() error {
	for _, t := range a.SLOs {
		if !Predicts(t.Path) {
			return fmt.Errorf("%q %w: a plan does not predict it", t.Path, ErrNoMetric)
		}
		if t.Path == drainPath {
			return fmt.Errorf("%w: --slo %s; use --backlog and --within", ErrAsk, t.Path)
		}
		if a.Outage == 0 && strings.HasPrefix(t.Path, "retry_storm.") {
			return fmt.Errorf("%q %w: without an outage there is no storm", t.Path, ErrNoMetric)
		}
	}
	return nil
}

// fullest is the highest utilisation of handlers and servers on a bad day. Above it, waits depend on more than a simulation of minutes shows.
const fullest = 0.95

// stacks finds how many brokers with their databases the load needs. Only a saturated server is a reason for more.
func (w *planner) stacks() {
	if !w.c.metLimit() {
		return
	}
	need := int(math.Ceil(w.work(w.ask.Rate) / (fullest * w.slow.Ceiling)))
	if need > w.ask.Stacks && w.ask.Backlog == 0 { // a backlog stays on the broker that has it
		w.plan.Asked.Stacks = need
		w.set("", strconv.Itoa(need)+" brokers, each with a database", "one was saturated at "+perSecond(w.c.Ceiling))
	}
}

// parts returns how many work queues share the load.
func (w *planner) parts() float64 { return float64(w.plan.Asked.Stacks * w.plan.Asked.Queues) }

// Times around the outage.
const (
	before    = 30 * time.Second // enough for an age to compare with
	loadAfter = 3                // times the outage, so that a storm that does not end shows as one
	settling  = time.Minute
	drainFor  = 12 * time.Hour
)

// load makes the profile one of a queue's share of the load, with the outage in it.
func (w *planner) load() {
	if w.p.Topology.TimeScale != 1 && !w.ask.fixed("topology.time_scale") {
		w.p.Topology.TimeScale = 1
		w.set("topology.time_scale", "1", "the measured run had shortened retry delays")
	}
	l := &w.p.Load
	l.Mode, l.Shape, l.Backlog, l.Arrivals, l.Rate = "open", nil, 0, w.plan.Asked.Arrivals, w.ask.Rate/w.parts()
	w.p.Faults = nil
	if w.ask.Outage > 0 {
		w.p.Faults = []profile.Fault{{Kind: profile.FaultPostgresStop, From: before, For: w.ask.Outage}}
	}
	if !w.ask.fixed("load.warmup") {
		l.Warmup = 0
	}
	if !w.ask.fixed("load.duration") {
		l.Duration = w.duration()
	}
	if !w.ask.fixed("drain.timeout") {
		w.p.Drain.Timeout = drainFor
	}
	if !w.ask.fixed("seed") {
		w.p.Seed = 0 // a plan is for any messages, and not for those of the measured run
	}
}

// What a simulated load lasts at least, so that its 99th percentile is no matter of chance.
const (
	loadMessages     = 5000
	loadHandlerTimes = 100
	longestLoad      = 7 * 24 * time.Hour
)

func (w *planner) duration() time.Duration {
	around := before + (1+loadAfter)*w.ask.Outage + settling
	if w.ask.Outage > 0 || w.ask.Backlog > 0 {
		return around
	}
	return max(around, seconds(min(longestLoad.Seconds(), max(loadMessages/w.p.Load.Rate, loadHandlerTimes*w.handlerSeconds()))))
}

func (w *planner) set(path, value, reason string) {
	w.plan.Settings = append(w.plan.Settings, Setting{path, value, reason})
}
