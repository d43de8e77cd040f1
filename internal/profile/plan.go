package profile

import (
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Plan is the question that the subcommand plan answers. Each key but Set is the default of the flag with its name; nil or
// empty is none.
type Plan struct {
	Set            []string       `yaml:"set"` // key=value, as for --set
	Rate           *float64       `yaml:"rate"`
	Size           *int           `yaml:"size"`
	Peak           *float64       `yaml:"peak"`
	PeakFor        *time.Duration `yaml:"peak_for"`
	Day            []float64      `yaml:"day"`
	Traffic        string         `yaml:"traffic"` // Parse makes it absolute, so that a stored profile names the same file
	Outage         *time.Duration `yaml:"outage"`
	OutageOf       *string        `yaml:"outage_of"`
	OutageClass    string         `yaml:"outage_class"`
	OutageCalls    *string        `yaml:"outage_calls"`
	Backlog        *int           `yaml:"backlog"`
	Within         *time.Duration `yaml:"within"`
	SLO            []string       `yaml:"slo"` // with full paths, like Profile.Thresholds
	MaxConnections *int           `yaml:"max_connections"`
	StartTime      *time.Duration `yaml:"start_time"`
	Brokers        *int           `yaml:"brokers"`
	Queues         *int           `yaml:"queues"`
	Disk           *float64       `yaml:"disk"`
	Memory         *float64       `yaml:"memory"`
}

// Values of plan.outage_calls.
const (
	CallsFail = "fail"
	CallsHang = "hang"
)

// completePlan expands the short names and the relative path in the section plan.
func (d *decoder) completePlan(plan *Plan, source Source) {
	if plan == nil {
		return
	}
	d.expandThresholds(plan.SLO, "plan.slo", &Profile{}) // a plan shortens nothing that it predicts

	if plan.Traffic != "" && !filepath.IsAbs(plan.Traffic) {
		plan.Traffic = filepath.Join(filepath.Dir(source.Name), plan.Traffic)
		if absolute, err := filepath.Abs(plan.Traffic); err == nil {
			plan.Traffic = absolute
		}
	}
}

// ParsePlan returns the profile that a plan starts from: that of source with plan.set, and then with the overrides. Only its
// section plan is validated, so it may lack what a later override adds. It returns nil without that section. checkObjective
// validates an item of plan.slo. The error has type Problems.
//
// Parse checks only the keys and types of the section, since a run may have other classes than the plan.
func ParsePlan(source Source, sets []Set, checkObjective func(Threshold, *Profile) error) (*Profile, error) {
	root, problems := parseSource(source)
	if len(problems) > 0 {
		return nil, problems
	}

	d := newDecoder(root)
	plan := d.decodeWith(sets).Plan
	if plan == nil {
		return nil, nil //nolint:nilnil // the section is optional
	}
	v := &validator{d: d}
	planSets := v.checkPlanSets(plan.Set)

	v.Profile = newDecoder(root).decodeWith(slices.Concat(planSets, sets))
	v.Plan = plan
	d.expandThresholds(v.Thresholds, "thresholds", v.Profile)
	d.completePlan(plan, source)
	v.checkPlanNames(checkObjective)

	problems = slices.DeleteFunc(d.problems, func(p Problem) bool { return !isInPlan(p.Path) })
	if len(problems) > 0 {
		problems.sort()
		return nil, problems
	}
	v.Warnings = d.warnings
	return v.Profile, nil
}

func isInPlan(path string) bool { return strings.HasPrefix(path+".", "plan.") }

// decodeWith decodes a copy of the tree with overrides, without the rules.
func (d *decoder) decodeWith(sets []Set) *Profile {
	tree := d.tree.clone()
	for _, s := range sets {
		d.apply(tree, s)
	}
	p := new(Profile)
	d.value(tree, reflect.ValueOf(p).Elem(), "")
	return p
}

// checkPlanSets tries each item of plan.set after those before it, and returns the valid ones.
func (v *validator) checkPlanSets(texts []string) (valid []Set) {
	trial := newDecoder(v.d.tree.clone())
	for i, text := range texts {
		path := "plan.set." + strconv.Itoa(i)
		s, err := ParseSet(text)
		if err != nil || isInPlan(s.Path) {
			v.report(path, "%s is not key=value for another section, such as workers.count=3; quote an item that has a comma", quoteShort(text))
			continue
		}
		if problem := trial.try(Set{Path: s.Path, Value: s.Value, Origin: trialSource}); problem != nil {
			v.report(path, "%s: %s", problem.Path, problem.Message)
			continue
		}
		trial.apply(trial.tree, s)
		valid = append(valid, s)
	}
	return valid
}

// checkPlanNames checks the measures and the classes that the section names.
func (v *validator) checkPlanNames(checkObjective func(Threshold, *Profile) error) {
	for i, text := range v.Plan.SLO {
		t, err := ParseThreshold(text)
		if err == nil {
			err = checkObjective(t, v.Profile)
		}
		if path := "plan.slo." + strconv.Itoa(i); err != nil && v.valid(path) {
			v.report(path, "%v", err)
		}
	}

	if err := v.Load.CheckClassName(v.Plan.OutageClass); v.Plan.OutageClass != "" && err != nil {
		v.report("plan.outage_class", "%v", err)
	}
}
