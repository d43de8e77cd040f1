package profile

import (
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Plan is the question that the subcommand plan answers. Each key but Set and Scenarios is the default of the flag with its name; nil or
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
	Spare          *int           `yaml:"spare"`
	MaxConnections *int           `yaml:"max_connections"`
	StartTime      *time.Duration `yaml:"start_time"`
	Brokers        *int           `yaml:"brokers"`
	Queues         *int           `yaml:"queues"`
	Disk           *float64       `yaml:"disk"`
	Memory         *float64       `yaml:"memory"`
	Scenarios      []Scenario     `yaml:"scenarios"`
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
	plan.Traffic = absoluteFrom(source, plan.Traffic)
	for i := range plan.Scenarios {
		s := &plan.Scenarios[i]
		d.expandThresholds(s.SLO, join(scenariosKey, strconv.Itoa(i))+".slo", &Profile{})
		s.Traffic = absoluteFrom(source, s.Traffic)
	}
}

// absoluteFrom resolves a path, which may be "", from the directory of a profile.
func absoluteFrom(source Source, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	path = filepath.Join(filepath.Dir(source.Name), path)
	if absolute, err := filepath.Abs(path); err == nil {
		return absolute
	}
	return path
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
	sets = slices.Concat(v.checkPlanSets(root, planKey, plan.Set), sets)

	v.Profile = newDecoder(root).decodeWith(sets)
	v.Plan = plan
	d.expandThresholds(v.Thresholds, "thresholds", v.Profile)
	d.completePlan(plan, source)
	v.checkObjectives(planKey, plan.SLO, checkObjective)
	v.checkClassAt("plan.outage_class", plan.OutageClass)
	v.checkScenarios(newDecoder(root).treeWith(sets), checkObjective)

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
	p := new(Profile)
	d.value(d.treeWith(sets), reflect.ValueOf(p).Elem(), "")
	return p
}

func (d *decoder) treeWith(sets []Set) *node {
	tree := d.tree.clone()
	for _, s := range sets {
		d.apply(tree, s)
	}
	return tree
}

// checkPlanSets tries each item of a section's set after those before it, and returns the valid ones.
func (v *validator) checkPlanSets(tree *node, section string, texts []string) (valid []Set) {
	trial := newDecoder(tree.clone())
	for i, text := range texts {
		path := section + ".set." + strconv.Itoa(i)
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

// checkObjectives checks the measures and the classes in the slo of a section.
func (v *validator) checkObjectives(section string, texts []string, check func(Threshold, *Profile) error) {
	for i, text := range texts {
		t, err := ParseThreshold(text)
		if err == nil {
			err = check(t, v.Profile)
		}
		if path := section + ".slo." + strconv.Itoa(i); err != nil && v.valid(path) {
			v.report(path, "%v", err)
		}
	}
}

// checkClassAt checks a key that names a class, or is "".
func (v *validator) checkClassAt(path, name string) {
	if err := v.Load.CheckClassName(name); name != "" && err != nil {
		v.report(path, "%v", err)
	}
}
