package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

// This file follows the advice of runs that no rule was written for: random profiles, each with a threshold that it is
// predicted to miss, and to meet with ample settings.

const (
	drawnAdviceProfiles = 30
	drawnAdviceOthers   = 4    // further profiles, on each other broker
	drawnAdviceDraws    = 1500 // only about one in twelve has such a threshold
	minAdvicePassShare  = 38.0 / 40

	// A threshold is at least this factor, and drawnSeconds, away from both predictions, which exceeds their error.
	thresholdMargin = 2
)

const drawnAdviceDetails = "results/baselines/advice-drawn.md" // has the advice and the outcome of every profile

var errTooFewDrawn = errors.New("too few random profiles have a threshold that other settings meet; try another seed")

// drawnAdvice draws the profiles of a seed as they are needed, and collects their runs.
type drawnAdvice struct {
	seed     uint64
	byBroker map[string]*adviceDraws
	trials   []adviceTrial
}

// adviceDraws are the random profiles of one broker.
type adviceDraws struct {
	calibration *workermodel.Calibration
	untried     []setting
	missing     []setting // each with its thresholds
}

// adviceTrial is the run of a profile, and the run that its answer proposes next.
type adviceTrial struct {
	setting       setting
	advice        []string
	before, after *result.Result // after is nil without advice
	again         *result.Result // with the advice of after too; nil unless that passed, and had any
	halved        *result.Result // the advised run with fewer than half of its handlers; nil unless the advice added some, and passed
}

func drawnAdviceName(broker string, i int) string {
	if broker == profile.BrokerRabbitMQ {
		return fmt.Sprintf("drawn-%02d", i+1)
	}
	return fmt.Sprintf("drawn-%s-%d", broker, i+1)
}

// steps returns a step for each random profile.
func (d *drawnAdvice) steps(dir string) (all []bottleneckStep) {
	add := func(broker string, profiles int) {
		for i := range profiles {
			all = append(all, bottleneckStep{drawnAdviceName(broker, i), trialCounts{drawn: 1}, func(ctx context.Context) (bottleneckRuns, error) {
				trial, err := d.measure(ctx, dir, broker, i)
				return bottleneckRuns{trials: []adviceTrial{trial}}, err
			}})
		}
	}

	add(profile.BrokerRabbitMQ, drawnAdviceProfiles)
	for _, broker := range otherBrokers {
		add(broker, drawnAdviceOthers)
	}
	return all
}

// drawsOn returns the profiles of a broker, which it calibrates at the first call.
func (d *drawnAdvice) drawsOn(ctx context.Context, dir, broker string) (*adviceDraws, error) {
	if d.byBroker == nil {
		fmt.Fprintln(os.Stderr, "seed", d.seed)
		d.byBroker = map[string]*adviceDraws{}
	}

	if d.byBroker[broker] == nil {
		calibration, err := calibratePlans(ctx, dir, drawnCalibrations(broker))
		if err != nil {
			return nil, err
		}
		d.byBroker[broker] = &adviceDraws{calibration: calibration, untried: drawSettings(broker, d.seed, drawnAdviceDraws)}
	}
	return d.byBroker[broker], nil
}

// measure runs profile i of a broker, and follows its advice once.
func (d *drawnAdvice) measure(ctx context.Context, dir, broker string, i int) (trial adviceTrial, err error) {
	dir = filepath.Join(dir, fmt.Sprint("drawn-", d.seed), broker)
	draws, err := d.drawsOn(ctx, dir, broker)
	if err != nil {
		return trial, err
	}
	if err := draws.drawUpTo(i); err != nil {
		return trial, err
	}

	return followAdvice(ctx, filepath.Join(dir, draws.missing[i].name), draws.missing[i])
}

// followAdvice runs a setting, and then its advice. If that run passes, its own advice must not make it fail.
func followAdvice(ctx context.Context, dir string, s setting) (trial adviceTrial, err error) {
	trial.setting = s
	if trial.before, err = runSetting(ctx, dir, trial.setting); err != nil {
		return trial, err
	}

	trial.advice = describe.BottleneckToMend(trial.before).Set
	if len(trial.advice) > 0 {
		if trial.after, err = runSetting(ctx, dir+"-advised", trial.setting.followedBy(trial.advice)); err != nil {
			return trial, err
		}
	}
	if !trial.passes() {
		return trial, nil
	}

	if further := describe.BottleneckToMend(trial.after).Set; len(further) > 0 {
		if trial.again, err = runSetting(ctx, dir+"-again", s.followedBy(slices.Concat(trial.advice, further))); err != nil {
			return trial, err
		}
	}
	err = trial.runHalved(ctx, dir+"-halved")
	return trial, err
}

// runHalved tests whether the advised handlers are more than twice the fewest that pass.
func (t *adviceTrial) runHalved(ctx context.Context, dir string) (err error) {
	present := profile.Recorded(t.before.Profile)
	advised := profile.Recorded(t.after.Profile)
	changes := belowHalfOfHandlers(advised)
	if advised.TotalHandlers() <= present.TotalHandlers() || changes == nil {
		return nil
	}

	t.halved, err = runSetting(ctx, dir, t.setting.followedBy(slices.Concat(t.advice, changes)))
	return err
}

// belowHalfOfHandlers returns settings with just under half of a profile's handlers. It takes them from the workers that
// have the most, one at a time. It returns nil if a queue would be left without any.
func belowHalfOfHandlers(p *profile.Profile) (changes []string) {
	var pools []queuesWorkers
	for i, w := range p.WorkersByQueue() {
		queues := 1
		if len(p.Topology.Queues) > 0 {
			queues = max(1, p.Topology.Queues[i].Count)
		}
		pools = append(pools, queuesWorkers{queues: queues, count: w.Count / queues, concurrency: w.Concurrency})
	}

	for left := p.TotalHandlers(); 2*left >= p.TotalHandlers(); {
		largest := &pools[0]
		for i := range pools {
			if pools[i].handlers() > largest.handlers() {
				largest = &pools[i]
			}
		}

		left -= largest.handlers()
		switch {
		case largest.concurrency > 1:
			largest.concurrency--
		case largest.count > 1:
			largest.count--
		default:
			return nil
		}
		left += largest.handlers()
	}

	for i, w := range pools {
		path := "workers"
		if len(p.Topology.Queues) > 0 {
			path = profile.QueuePath(i) + ".workers"
		}
		changes = append(changes, fmt.Sprint(path, ".count=", w.count), fmt.Sprint(path, ".concurrency=", w.concurrency))
	}
	return changes
}

// queuesWorkers are the workers of several like queues. count is that of each queue, as in a profile.
type queuesWorkers struct{ queues, count, concurrency int }

func (w queuesWorkers) handlers() int { return w.queues * w.count * w.concurrency }

func runSetting(ctx context.Context, dir string, s setting) (*result.Result, error) {
	p, err := s.profile()
	if err != nil {
		return nil, err
	}
	return runs.Make(ctx, dir, p)
}

func (s setting) with(changes ...string) setting {
	s.changes = slices.Concat(s.changes, changes)
	return s
}

// followedBy differs from with in that a key of the setting gives way, such as the prefetch to the size of a round.
func (s setting) followedBy(next []string) setting {
	s.next = next
	return s
}

// drawUpTo draws until d.missing has profile i.
func (d *adviceDraws) drawUpTo(i int) error {
	for len(d.missing) <= i {
		if len(d.untried) == 0 {
			return errTooFewDrawn
		}
		s := d.untried[0]
		d.untried = d.untried[1:]

		ample, err := withAmpleSettings(s)
		if err != nil {
			return err
		}
		pair := []setting{s, ample}
		if err := predict(pair, d.calibration); err != nil {
			return err
		}

		if thresholds := thresholdsBetween(pair[0].predicted, pair[1].predicted); thresholds != nil {
			s.name = drawnAdviceName(s.broker(), len(d.missing))
			d.missing = append(d.missing, s.with("thresholds=["+strings.Join(thresholds, ", ")+"]"))
		}
	}
	return nil
}

// withAmpleSettings raises every limit that is the user's to choose. It keeps the load, the handlers' times, the
// failures, and the dependency's quota and slots.
func withAmpleSettings(s setting) (setting, error) {
	const factor = 4
	p, err := s.profile()
	if err != nil {
		return s, err
	}

	w := &p.Workers
	if w.Polls() { // larger rounds are not always faster, and SQS has none
		s = s.with(fmt.Sprint("workers.count=", factor*w.Count))
	} else {
		s = s.with(fmt.Sprint("workers.concurrency=", factor*w.Concurrency), fmt.Sprint("workers.prefetch=", factor*w.Prefetch))
	}
	return s.with(
		"kafka.partitions=0", "jetstream.max_ack_pending=0",
		"topology.queues=[]",
		fmt.Sprint("workers.pool_size=", factor*w.PoolSize), // 0 stays the default
		fmt.Sprint("workers.rate_limit=", w.Service.Quota),
	), nil
}

// thresholdsBetween returns a limit on a p99 that only the ample settings meet, or nil. It prefers that of a class. If both
// park nothing, it adds that as a threshold for the advice to keep.
func thresholdsBetween(present, ample map[string]model.Measure) []string {
	parked, ampleParked := present[model.ParkedPath].Value, ample[model.ParkedPath].Value
	if ampleParked > parked {
		return nil
	}

	for _, path := range []string{result.ClassPath("a", model.P99Path), model.P99Path} {
		slow, isSlowKnown := present[path]
		fast, isFastKnown := ample[path]
		if !isSlowKnown || !isFastKnown {
			continue
		}

		leastSlow, _ := slow.Range()
		_, leastFast := fast.Range()
		limitMilliseconds := math.Ceil(1000 * (thresholdMargin*leastFast + drawnSeconds))
		if 1000*leastSlow < thresholdMargin*limitMilliseconds {
			continue
		}

		thresholds := []string{fmt.Sprintf("%s<%.0fms", path, limitMilliseconds)}
		if parked == 0 {
			thresholds = append(thresholds, model.ParkedPath+"==0")
		}
		return thresholds
	}
	return nil
}

// breaksThreshold reports whether the advised run misses a threshold that the first one met, or its own advice makes it fail.
func (t *adviceTrial) breaksThreshold() bool {
	if t.after == nil {
		return false
	}
	for i, before := range t.before.Thresholds {
		if before.OK && !t.after.Thresholds[i].OK {
			return true
		}
	}
	return t.again != nil && t.again.Verdict == result.Fail
}

// passes reports whether a first run that failed is followed by one that passes.
func (t *adviceTrial) passes() bool {
	return t.before.Verdict == result.Fail && t.after != nil && t.after.Verdict == result.Pass
}

func (t *adviceTrial) cells() []string {
	outcome := func(r *result.Result) string {
		if r == nil {
			return "-"
		}
		first := r.Thresholds[0]
		threshold, err := profile.ParseThreshold(first.Expression)
		if err != nil || first.Observed == nil {
			return string(r.Verdict)
		}
		return result.ValueText(threshold.Path, *first.Observed) + ", " + string(r.Verdict)
	}

	advice := "none"
	if len(t.advice) > 0 {
		advice = "`" + strings.Join(t.advice, " ") + "`"
	}
	if t.before.SimulatedChange() == nil {
		advice += ", not simulated"
	}
	return []string{
		t.setting.name + ": " + t.setting.description, "`" + t.before.Thresholds[0].Expression + "`",
		t.before.Bottleneck.Label(), advice, outcome(t.before), outcome(t.after), outcome(t.again), outcome(t.halved),
	}
}

// details returns a table with a row for each trial.
func (d *drawnAdvice) details() string {
	rows := [][]string{{"profile", "threshold", "named", "advice", "before", "after", "after its advice", "below half the handlers"}}
	for _, t := range d.trials {
		rows = append(rows, t.cells())
	}
	return evidence.Table(fmt.Sprintf("%s The seed was %d.", measuredAs(d.trials[0].before), d.seed), rows)
}

// summary counts and grades the trials. A profile that passed at once tests no advice, and so is not counted.
func (d *drawnAdvice) summary(leftOut int) string {
	var failed, passed, broken, oversized int
	for _, t := range d.trials {
		if t.before.Verdict == result.Fail {
			failed++
		}
		if t.passes() {
			passed++
		}
		if t.breaksThreshold() {
			broken++
		}
		if t.halved != nil && t.halved.Verdict == result.Pass {
			oversized++
		}
	}

	return fmt.Sprintf(
		"Random profiles that pass after one `Next`: %d of %d. Miss a threshold that they had met: %d. Pass with fewer than half of the advised handlers: %d.\n"+
			evidence.TargetLine+"38 in 40 pass: %s; none misses another: %s; at most twice the fewest handlers: %s.\n",
		passed, failed, broken, oversized, gradeShare(passed, failed, leftOut, minAdvicePassShare), grade(broken == 0), grade(oversized == 0))
}
