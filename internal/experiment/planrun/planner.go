// Package planrun gets the runs that a plan needs: it reads stored ones, measures a profile until its runs
// give a plan, and verifies the plan with a further run. Package analysis/plan computes the plan.
// Errors have an exit code.
package planrun

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// Planner makes one plan. Set Request, Question and Dir, and call FromRuns or Measure, which set Plan and Base.
type Planner struct {
	Request  plan.Request
	Question Question
	Dir      string                                    // output directory
	Progress io.Writer                                 // gets a line now and then while a simulation takes long
	Ceiling  func(*profile.Profile) experiment.Ceiling // limits the runs of a profile

	Plan            *plan.Plan
	Base            *Base
	VerificationRun *result.Result // set by Verify, if its run has finished
	HasOutageFault  bool           // a fault of a profile describes the outage of the dependency

	source      *profile.Source          // the profile of Measure or UseProfile; nil for that of the first stored run
	hasOwnRuns  bool                     // Measure has made them
	hasQuestion bool                     // takeQuestion has completed the request
	userSets    []string                 // for source
	uri         loader.BrokerURI         // for source
	sectionSets []string                 // give the stored profiles the keys of the section plan that default to what a probe replaces
	unpredicted []string                 // the thresholds that would be objectives if the plan could predict them
	calibration *workermodel.Calibration // nil for a user's service
	service     *userservice.Answer      // nil for the built-in workers
}

// RunOptions are what a planner needs to make runs.
type RunOptions struct {
	Loader     *loader.Loader
	URI        loader.BrokerURI
	WillVerify bool // lets Measure refuse, before its runs, what Verify would refuse
	// StartRunner returns a runner with the servers for a profile. The planner closes it.
	StartRunner func(context.Context, *profile.Profile) (*experiment.Runner, error)
}

// loadProfile returns a profile with --set arguments applied.
func (o *RunOptions) loadProfile(source profile.Source, sets ...[]string) (*profile.Profile, error) {
	return o.Loader.ToRun(source, loader.Overrides{URI: o.URI, Sets: slices.Concat(sets...)})
}

// WhyNotRun says why no run can verify the plan, or returns "".
func (pl *Planner) WhyNotRun() string {
	if pl.service != nil {
		return pl.service.WhyNotRun()
	}
	return pl.Plan.WhyNotRun()
}

// ExceedsRun reports whether the plan has more instances of a user's service than a run can start.
func (pl *Planner) ExceedsRun() bool { return pl.service != nil && pl.service.ExceedsRun() }

// MeasuredKeys returns the keys of --set with which the command has made its runs, and which the plan does not need again.
func (pl *Planner) MeasuredKeys() (keys []string) {
	for _, set := range pl.userSets {
		if key, _, _ := strings.Cut(set, "="); !slices.Contains(pl.Base.fixedKeys, pl.Base.Profile.IndexedPath(key)) {
			keys = append(keys, key)
		}
	}
	return keys
}

// UnmeasuredKeys returns the keys of --set in which the plan differs from its runs. A further run with
// them could not be compared with those, and would be excluded.
func (pl *Planner) UnmeasuredKeys() []string {
	return slices.DeleteFunc(slices.Clone(pl.Base.fixedKeys), func(key string) bool {
		return !slices.ContainsFunc(pl.Plan.Certainty.Ignored, func(setting string) bool {
			path, _, _ := strings.Cut(setting, "=")
			return strings.HasPrefix(key+".", path+".") || strings.HasPrefix(path, key+".")
		})
	})
}

// Predict returns what the model, calibrated by the runs below the directories of from, predicts for a
// profile with --set arguments.
func Predict(from []string, name string, sets []string, progress io.Writer) (*plan.Prediction, error) {
	runs, _, err := readRuns(from)
	if err != nil {
		return nil, err
	}
	calibration, err := workermodel.Calibrate(runs)
	if err != nil {
		return nil, planError(err)
	}
	p, err := loader.Read(name, sets)
	if err != nil {
		return nil, err
	}
	defer startProgress(progress).stop()
	forecast, err := workermodel.Predict(p, calibration, model.FinalEvents)
	if err != nil {
		return nil, planError(err)
	}
	return builtin.Prediction(forecast, p), nil
}

// explainedPlanError is planError, and says if a busy machine has made the runs unusable.
func explainedPlanError(err error, runs []model.Run) error {
	if errors.Is(err, model.ErrNoRun) {
		err = busyOf(runs).Explain(err)
	}
	return planError(err)
}

// planError attaches an exit code to an error. Missing measurements make the plan undecided;
// anything else is a usage error.
func planError(err error) error {
	if errors.Is(err, model.ErrNoMetric) || errors.Is(err, model.ErrNoRun) {
		return exit.New(result.ExitInvalid, err)
	}
	return exit.Usage(err)
}
