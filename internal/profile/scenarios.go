package profile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Scenario is an item of plan.scenarios. A key that it leaves nil or empty is that of the section.
type Scenario struct {
	Name        string         `yaml:"name"`
	Set         []string       `yaml:"set"` // key=value, for conditions only
	Slower      float64        `yaml:"slower"`
	SlowerClass string         `yaml:"slower_class"`
	Rate        *float64       `yaml:"rate"`
	Size        *int           `yaml:"size"`
	Peak        *float64       `yaml:"peak"`
	PeakFor     *time.Duration `yaml:"peak_for"`
	Day         []float64      `yaml:"day"`
	Traffic     string         `yaml:"traffic"`
	Outage      *time.Duration `yaml:"outage"`
	OutageOf    *string        `yaml:"outage_of"`
	OutageClass string         `yaml:"outage_class"`
	OutageCalls *string        `yaml:"outage_calls"`
	Backlog     *int           `yaml:"backlog"`
	Within      *time.Duration `yaml:"within"`
	SLO         []string       `yaml:"slo"`
	Spare       *int           `yaml:"spare"`
}

// Question is a scenario with the defaults of its section.
type Question struct {
	Plan // without scenarios

	Name        string
	Path        string   // of the item or the section that states it
	Conditions  []string // the set of the item; Plan.Set is that of the section
	Slower      float64
	SlowerClass string
}

const (
	planKey      = "plan"
	scenariosKey = "plan.scenarios"
	maxScenarios = 32
)

// Questions returns one for each scenario. A section without a list is one scenario, and a nil section has none.
func (p *Plan) Questions() (all []Question) {
	switch {
	case p == nil:
		return nil
	case len(p.Scenarios) == 0:
		return []Question{{Plan: *p, Name: planKey, Path: planKey, Slower: 1}}
	}

	for i, s := range p.Scenarios {
		section := *p
		section.Scenarios = nil
		section.takeLoadOf(&s)
		section.takeOutageOf(&s)
		section.Spare = cmp.Or(s.Spare, p.Spare)
		if len(s.SLO) > 0 {
			section.SLO = s.SLO
		}
		all = append(all, Question{section, s.Name, join(scenariosKey, strconv.Itoa(i)), s.Set, s.Slower, s.SlowerClass})
	}
	return all
}

// takeLoadOf lets one kind of varying traffic replace the others. The section's rate scales only its own traffic file.
func (p *Plan) takeLoadOf(s *Scenario) {
	if s.Traffic != "" {
		p.Rate = nil
	}
	if s.Peak != nil || s.Day != nil || s.Traffic != "" {
		p.Peak = s.Peak
		p.Day = s.Day
		p.Traffic = s.Traffic
	}
	if p.Peak == nil {
		p.PeakFor = nil
	}

	p.Rate = cmp.Or(s.Rate, p.Rate)
	p.Size = cmp.Or(s.Size, p.Size)
	p.PeakFor = cmp.Or(s.PeakFor, p.PeakFor)
	p.Backlog = cmp.Or(s.Backlog, p.Backlog)
}

// takeOutageOf drops the defaults that describe an outage or a backlog which the scenario does not have.
func (p *Plan) takeOutageOf(s *Scenario) {
	p.Outage = cmp.Or(s.Outage, p.Outage)
	hasOutage := p.Outage != nil && *p.Outage > 0
	if !hasOutage || s.OutageOf != nil && *s.OutageOf == "database" {
		p.OutageClass = ""
		p.OutageCalls = nil
	}
	if !hasOutage || s.OutageClass != "" || s.OutageCalls != nil {
		p.OutageOf = nil
	}
	if hasBacklog := p.Backlog != nil && *p.Backlog > 0; !hasOutage && !hasBacklog {
		p.Within = nil
	}

	p.OutageOf = cmp.Or(s.OutageOf, p.OutageOf)
	p.OutageClass = cmp.Or(s.OutageClass, p.OutageClass)
	p.OutageCalls = cmp.Or(s.OutageCalls, p.OutageCalls)
	p.Within = cmp.Or(s.Within, p.Within)
}

// withScenarioKeys adds the keys that an item of plan.scenarios shares with the section to the key table.
func withScenarioKeys(table []Field) (all []Field) {
	const item = scenariosKey + "[]."
	indexOf := func(path string) int { return slices.IndexFunc(table, func(f Field) bool { return f.Path == path }) }
	shared := table[indexOf("plan.rate") : indexOf("plan.spare")+1]

	all = slices.Clone(table[:indexOf(item+"slower_class")+1])
	rest := table[len(all):]
	for _, f := range shared {
		if !strings.HasSuffix(f.Path, "[]") {
			f.Doc = "Replaces " + f.Path + "."
		}
		f.Path = item + strings.TrimPrefix(f.Path, "plan.")
		all = append(all, f)
	}
	return append(all, rest...)
}

// scenarioConditions are the keys that the set of a scenario may change, with those below them.
var scenarioConditions = []string{
	"load.classes[].backlog", "load.classes[].share", "load.classes[].fail", "load.arrivals", "load.hot_key_share", "load.skus", "load.sku_draw",
	"workers.fail", "workers.service.quota", "workers.service.slots", "network", "faults",
}

// IsScenarioCondition reports whether the set of a scenario may change a key.
func IsScenarioCondition(path string) bool {
	row := strings.ReplaceAll(tablePath(path), "faults[]", "faults") + "."
	return slices.ContainsFunc(scenarioConditions, func(key string) bool { return strings.HasPrefix(row, key+".") })
}

// checkScenarios checks the items of plan.scenarios. tree is the profile with plan.set.
func (v *validator) checkScenarios(tree *node, checkObjective func(Threshold, *Profile) error) {
	for i, s := range v.Plan.Scenarios {
		item := join(scenariosKey, strconv.Itoa(i))
		if first := slices.IndexFunc(v.Plan.Scenarios, func(other Scenario) bool { return other.Name == s.Name }); first < i && s.Name != "" {
			v.report(item+".name", "%s is also the name of item %d; give each scenario its own", quoteShort(s.Name), first)
		}

		v.checkObjectives(item, s.SLO, checkObjective)
		v.checkClassAt(item+".outage_class", s.OutageClass)
		v.checkClassAt(item+".slower_class", s.SlowerClass)
		if v.Service.Configured() && s.Slower != 1 {
			v.report(item+".slower", "multiplies the handler times of the built-in workers; those of your own service are measured")
		}

		if valid := v.checkPlanSets(tree, item, s.Set); len(valid) == len(s.Set) {
			v.checkConditions(item, valid)
		}
	}
}

func (v *validator) checkConditions(item string, sets []Set) {
	for i, s := range sets {
		path := item + ".set." + strconv.Itoa(i)
		row := tablePath(s.Path)
		switch {
		case v.Service.Configured():
			v.report(path, "is for the built-in workers, since all scenarios of your own service are judged by the same runs")
		case IsScenarioCondition(s.Path):
		case strings.HasPrefix(row, "workers.service") || strings.HasPrefix(row, classesKey+"[].service"):
			v.report(path, "%s is a handler time, which a scenario cannot replace; multiply it, as in slower: 2", s.Path)
		default:
			v.report(path, "%s is no condition, and all scenarios have the same settings; a scenario may set %s", s.Path, strings.Join(scenarioConditions, ", "))
		}
	}
}

// Slowed returns the profile with the handler times of a class multiplied, or those of all messages if class is "".
func (p *Profile) Slowed(by float64, class string) *Profile {
	out := *p
	if class == "" {
		out.Workers.Service.Scale(by)
		out.Workers.Batch.PerMessage = time.Duration(float64(p.Workers.Batch.PerMessage) * by)
	}

	out.Load.Classes = slices.Clone(p.Load.Classes)
	for i := range out.Load.Classes {
		c := &out.Load.Classes[i]
		if c.Name == class || (class == "" && c.Service != nil) {
			own := *cmp.Or(c.Service, &p.Workers.Service)
			own.Slots, own.Quota, own.InTransaction = 0, 0, false // all classes share these
			own.Scale(by)
			c.Service = &own
		}
	}
	return &out
}

// WithTrafficAt returns the profile with another name for each traffic file of its section plan.
func (p *Profile) WithTrafficAt(rename func(string) string) *Profile {
	if p.Plan == nil {
		return p
	}

	plan := *p.Plan
	plan.Scenarios = slices.Clone(plan.Scenarios)
	names := []*string{&plan.Traffic}
	for i := range plan.Scenarios {
		names = append(names, &plan.Scenarios[i].Traffic)
	}
	for _, name := range names {
		if *name != "" {
			*name = rename(*name)
		}
	}

	out := *p
	out.Plan = &plan
	return &out
}

// ScenarioNames returns the names of Questions.
func (p *Plan) ScenarioNames() (names []string) {
	for _, q := range p.Questions() {
		names = append(names, q.Name)
	}
	return names
}
