package builtin

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// This file decides whether a run gets simulated advice, and whether its simulation can be trusted.

// Advise simulates a run as it was, and searches for the smallest change that meets its thresholds. It returns nil if the
// run calls for no advice. It takes a few seconds at most.
func Advise(run model.Run) *result.Advice {
	r := run.Result
	objectives, missed, unpredicted := objectivesOf(run)
	hasMissed := len(missed)+len(unpredicted) > 0 || ranOutOfRetries(r)
	hasLimit := describe.BottleneckToMend(r).Identified() || r.HasFinding(result.CodeConsumerTimeout) || r.LoopingClass(run.Profile) != ""
	hasProblem := hasMissed || hasLimit
	if !r.Measured() || r.BrokeGuarantee() || !hasProblem {
		return nil
	}

	advice := &result.Advice{Unpredicted: unpredicted}
	if err := addChanges(advice, run, objectives, figuresInQuestion(r, missed)); err != nil {
		advice.NotSimulated = err.Error()
	}
	return advice
}

// objectivesOf returns the thresholds of a run that a simulation predicts. missed has the paths of those that the run has
// missed, and unpredicted the other missed thresholds. Without thresholds, a backlog is to drain in half the time.
func objectivesOf(run model.Run) (objectives []profile.Threshold, missed, unpredicted []string) {
	r := run.Result
	unpredicted = []string{}
	for _, outcome := range r.Thresholds {
		t, err := profile.ParseThreshold(outcome.Expression)
		isPredicted := err == nil && model.Predicts(t.Path) && t.Path != result.StormPath && t.Path != result.UnsmoothedStormPath
		if scale, _ := r.TimeScale(); t.InProduction && !outcome.OK { // the simulation is as short as the run
			t.Value *= scale
		}
		if isPredicted {
			objectives = append(objectives, t)
		}

		switch {
		case !outcome.IsMissed():
		case isPredicted, err == nil && t.Path == redeliveredPath && r.HasFinding(result.CodeConsumerTimeout):
			missed = append(missed, t.Path)
		default:
			unpredicted = append(unpredicted, outcome.Expression)
		}
	}

	if drain := model.NumberAt(r, model.DrainPath); drain != nil && len(r.Thresholds) == 0 {
		objectives = []profile.Threshold{{Path: model.DrainPath, Op: "<=", Value: *drain / 2, Text: "half the drain time"}}
	}
	return objectives, missed, unpredicted
}

const (
	queuedPath      = "messages.queued_at_end"
	redeliveredPath = "messages.redelivered"
)

// ranOutOfRetries reports whether messages were parked for that reason, which in a loop may be the broker's delivery limit.
func ranOutOfRetries(r *result.Result) bool {
	return model.Exhausted(r) > 0 || (r.Messages.Parked > 0 && r.HasFinding(result.CodeRequeueLoop))
}

// figuresInQuestion returns the paths of the figures that the advice is to improve.
func figuresInQuestion(r *result.Result, missed []string) []string {
	paths := slices.Clone(missed)
	add := func(applies bool, path string) {
		if applies && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}

	add(ranOutOfRetries(r), model.ParkedPath)
	add(r.HasFinding(result.CodeConsumerTimeout), redeliveredPath)
	add(r.Messages.QueuedAtEnd > 0 && r.HasFinding(result.CodeConsumerTimeout, result.CodeRequeueLoop), queuedPath)
	add(len(paths) == 0 && r.Backlog != nil, model.DrainPath)
	add(len(paths) == 0, model.P99Path)
	return paths
}

// isComparable reports whether a simulation must reproduce a figure of the run. The latencies of a run that got stuck are
// those of a few messages, and the search knows only whether a timeout strikes, not how much the broker then repeats.
func isComparable(path string, paths []string) bool {
	isOfFewMessages := slices.Contains(paths, queuedPath) && strings.Contains(path, "latency_seconds.")
	return path != redeliveredPath && !isOfFewMessages
}

var (
	errNotBuiltin   = errors.New("only the built-in workers can be simulated")
	errNothingFound = errors.New("the simulation found no setting that is enough")
	errOnlyRunMiss  = errors.New("the simulation sees no problem that a setting would mend")
)

// addChanges adds the best change and its alternative. Its errors are clauses for the user.
func addChanges(advice *result.Advice, run model.Run, objectives []profile.Threshold, paths []string) error {
	q, before, err := reproduce(run, objectives, paths)
	if err != nil {
		return err
	}

	fix := fixOfMistake(run, q.current)
	changes, err := findChanges(q, fix)
	if (errors.Is(err, errNothingFound) && len(run.Result.Thresholds) > 0 && ranOutOfRetries(run.Result)) || overrulesAttempts(run, changes) {
		workermodel.AllowParked(q.current) // the thresholds come first
		withParked, searchErr := findChanges(q, fix)
		changes, err = append(withParked, changes...), searchErr
	}

	switch {
	case len(changes) == 0:
		return err
	case len(changes[0].sets) == 0 && (run.Result.Verdict != result.Pass || run.Result.FellBehind()):
		return errOnlyRunMiss
	case len(changes[0].sets) == 0:
		return nil
	}

	advice.Change = describeChange(&changes[0], run.Result, before, paths)
	if i := slices.IndexFunc(changes, changes[0].hasRival); i >= 0 {
		advice.Alternative = describeChange(&changes[i], run.Result, before, paths)
	}
	return nil
}

// overrulesAttempts reports whether the best change raises attempts that the user has chosen, although the run may park messages.
func overrulesAttempts(run model.Run, changes []change) bool {
	stated := run.Profile.Retry.Attempts
	mayPark := run.Result.Checks.Named(result.CheckParking).Status != result.CheckFail && !run.Result.HasKnownMistake()
	return mayPark && len(changes) > 0 && stated != model.DefaultProfile().Retry.Attempts && changes[0].solution.Profile.Retry.Attempts > stated
}

// reproduce returns the question of a run, and the simulation of that run if it can be trusted.
func reproduce(run model.Run, objectives []profile.Threshold, paths []string) (*question, *result.Result, error) {
	p := run.Profile
	if p.Service.Configured() {
		return nil, nil, errNotBuiltin
	}
	if limit := run.Result.Bottleneck; isOutsideModel(limit, p) {
		return nil, nil, fmt.Errorf("the simulation does not have the limit %s", limit.Name)
	}
	if run.Result.HasFinding(result.CodeLateRetries) {
		return nil, nil, errors.New("the simulation has no late retries")
	}

	c, err := workermodel.Calibrate([]model.Run{run})
	if err != nil {
		return nil, nil, errors.New("the run lacks the times that a simulation needs")
	}
	m, err := workermodel.OfRun(run, objectives, c)
	if err != nil {
		return nil, nil, errors.New("a replayed load cannot be simulated")
	}

	f, err := workermodel.SimulateFor(m, model.Typical)
	if err != nil {
		return nil, nil, err
	}
	if ignored := slices.Concat(f.Missing, model.IgnoredKeys(p, p)); len(ignored) > 0 {
		return nil, nil, errors.New("the simulation ignores " + format.TruncatedList(ignored))
	}

	for _, path := range paths {
		measured := model.NumberAt(run.Result, path)
		if simulated := model.NumberAt(f.Result, path); isComparable(path, paths) && !agrees(path, measured, simulated) {
			return nil, nil, fmt.Errorf("the simulation has %s for %s, and the run %s", valueText(path, simulated), describe.FigureName(path), valueText(path, measured))
		}
	}
	return newRunQuestion(m, p), f.Result, nil
}

func isOutsideModel(limit *result.Bottleneck, p *profile.Profile) bool {
	if !limit.Identified() {
		return false
	}

	outside := []string{
		result.BottleneckDatabase, result.BottleneckBroker, result.BottleneckBrokerAlarm, result.BottleneckOutboxRelay, result.BottleneckConfirmWindow,
	}
	return slices.Contains(outside, limit.Name) || (limit.Name == result.BottleneckRowLock && !p.Workers.Service.InTransaction)
}

// A simulated figure agrees with a run within adviceTolerance, or within an absolute difference.
const (
	adviceTolerance = 0.25
	adviceSeconds   = 0.1
	adviceMessages  = 5
)

func negligibleDifference(path string) float64 {
	if strings.Contains(path, "_seconds") {
		return adviceSeconds
	}
	return adviceMessages
}

func agrees(path string, measured, simulated *float64) bool {
	if measured == nil || simulated == nil {
		return measured == simulated
	}
	return math.Abs(*simulated-*measured) <= max(adviceTolerance**measured, negligibleDifference(path))
}

func valueText(path string, x *float64) string {
	if x == nil {
		return "no value"
	}
	return result.ValueText(path, *x)
}
