package plan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file compares a plan with the user's profile.

// GivenReason is the reason for a setting that the user has made with --set.
const GivenReason = "given by you"

// Baseline is what the user's profile does under the load of a plan, without Plan.Given. All that is unknown is zero or null.
type Baseline struct {
	RetryRow

	FallsBehind bool                      `json:"falls_behind"`       // its backlog grows for ever, so it has no figures
	Objectives  []result.ThresholdOutcome `json:"objectives"`         // like Plan.Objectives, or null
	Timeline    []State                   `json:"timeline,omitempty"` // at the moments of the plan's timeline
}

// Baseline returns Before, or an unknown baseline if that is null.
func (p *Plan) Baseline() *Baseline { return cmp.Or(p.Before, &Baseline{}) }

// Current returns what the user's own settings do. All that is unknown is zero or null.
func (p *Plan) Current() *RetryRow {
	if len(p.Retries) > 0 && !slices.ContainsFunc(p.Given, p.Changes) {
		return &p.Retries[0]
	}
	return &p.Baseline().RetryRow
}

// SimulatedScenario returns the scenario of the built-in workers, or as much of one as a fleet has. It is empty for any
// other plan.
func (p *Plan) SimulatedScenario() Scenario {
	switch {
	case p.IsForFleet():
		return Scenario{Name: p.Fleet.Name, Traffic: p.Fleet.Traffic, OutageFromSeconds: p.Fleet.OutageFromSeconds, Timeline: p.Fleet.Timeline}
	case p.IsForWorkers():
		return *p.Scenario
	default:
		return Scenario{}
	}
}

// ComparedRetries is Retries with the baseline as its first row.
func (p *Plan) ComparedRetries() []RetryRow {
	if len(p.Retries) == 0 || !slices.ContainsFunc(p.Given, p.Changes) || p.Baseline().Attempts == 0 {
		return p.Retries
	}

	return []RetryRow{p.Baseline().RetryRow, p.Retries[len(p.Retries)-1]}
}

// ChangesRetries reports whether the plan has other delays or attempts than the baseline, or another breaker.
func (p *Plan) ChangesRetries() bool {
	rows := p.ComparedRetries()
	if len(rows) < 2 {
		return false
	}
	return rows[0].Attempts != rows[1].Attempts || rows[0].DelaysText() != rows[1].DelaysText() || rows[0].Breaker != rows[1].Breaker
}

// Key returns the path with the name of its queue, unless that would be read as an index.
func (s Setting) Key() string {
	parts := strings.SplitN(s.Path, ".", 4) // topology, queues, the index, the rest
	if _, err := strconv.Atoi(s.Queue); s.Queue == "" || err == nil || len(parts) < 4 {
		return s.Path
	}
	parts[2] = s.Queue
	return strings.Join(parts, ".")
}

// AllSettings returns Given and Settings, in the order in which they apply.
func (p *Plan) AllSettings() []Setting {
	isPlanned := func(given Setting) bool {
		return slices.ContainsFunc(p.Settings, func(s Setting) bool { return s.Key() == given.Key() })
	}
	return append(slices.DeleteFunc(slices.Clone(p.Given), isPlanned), p.Settings...)
}

// AllSets returns the arguments of --set that give the user's profile the planned settings.
func (p *Plan) AllSets() (sets []string) {
	for _, s := range p.AllSettings() {
		if s.Path != "" {
			sets = append(sets, s.Key()+"="+s.Value)
		}
	}
	return sets
}

// ValueBefore returns the value that a setting has in the baseline, or "" if it has none or that is unknown.
func (p *Plan) ValueBefore(s Setting) string {
	switch {
	case s.Path == serviceCountKey && p.Baseline().Instances > 0:
		return strconv.Itoa(p.Baseline().Instances)
	case s.Before != nil:
		return *s.Before
	case s.Path == tiersKey && p.ChoosesServiceRetries():
		return "[" + p.Retries[0].DelaysText() + "]"
	case s.Path == attemptsKey && p.ChoosesServiceRetries():
		return strconv.Itoa(p.Retries[0].Attempts)
	default:
		return s.Current
	}
}

const (
	serviceCountKey = "service.count"
	workersCountKey = "workers.count"
	tiersKey        = "topology.tiers"
	attemptsKey     = "retry.attempts"
)

// Changes reports whether a setting differs from the baseline, or may do so.
func (p *Plan) Changes(s Setting) bool { return s.Value != p.ValueBefore(s) }

// ChangedSettings returns those of AllSettings that differ from the baseline, the changes of design first.
func (p *Plan) ChangedSettings() []Setting {
	changed := slices.DeleteFunc(p.AllSettings(), func(s Setting) bool { return !p.Changes(s) })
	slices.SortStableFunc(changed, func(a, b Setting) int { return format.CompareChanges(p.ChangeOf(a), p.ChangeOf(b)) })
	return changed
}

// ChangeOf returns a setting beside its value in the baseline.
func (p *Plan) ChangeOf(s Setting) format.SettingChange {
	change := format.SettingChange{Key: s.Key(), From: p.ValueBefore(s), To: s.Value}
	if s.Path == attemptsKey && p.ChoosesServiceRetries() {
		change.To = p.Retries[len(p.Retries)-1].AttemptsText()
	}
	return change
}

// IsCount reports whether the setting is a number of workers or instances.
func (s Setting) IsCount() bool {
	return s.Path == serviceCountKey || strings.HasSuffix(s.Path, workersCountKey)
}

// TotalWorkers returns the planned number of workers or instances, with its noun. It is 0 if there is none.
func (p *Plan) TotalWorkers() (n int, noun string) {
	if !p.IsForWorkers() {
		if len(p.Retries) > 0 && len(p.Settings) > 0 {
			return p.Retries[len(p.Retries)-1].Instances, "instance"
		}
		if n = p.sumOfCounts(serviceCountKey); n > 0 {
			return n, "instance"
		}
	}

	if len(p.Instances) > 0 {
		return 0, "instance"
	}
	if p.IsForWorkers() && p.Scenario.Workers > 0 {
		return p.Scenario.Workers, "worker"
	}
	return p.sumOfCounts(workersCountKey), "worker"
}

// sumOfCounts adds the values of a key, over all items of topology.queues.
func (p *Plan) sumOfCounts(key string) (sum int) {
	for _, s := range p.Settings {
		if n, err := strconv.Atoi(s.Value); err == nil && strings.HasSuffix(s.Path, key) {
			sum += n
		}
	}
	return sum
}

// QueueNames returns the items of topology.queues that have settings.
func (p *Plan) QueueNames() (names []string) {
	for _, s := range p.Settings {
		if s.Queue != "" && !slices.Contains(names, s.Queue) {
			names = append(names, s.Queue)
		}
	}
	return names
}
