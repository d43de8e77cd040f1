package drill

import (
	"slices"

	"spillway/internal/profile"
)

// coverageOption is a column of the coverage table for a setting that is either on or off.
type coverageOption struct {
	name string
	has  func(*profile.Profile) bool
}

func coverageOptions() []coverageOption {
	return []coverageOption{
		{"few attempts", func(p *profile.Profile) bool { return p.Retry.Attempts < manyAttempts }},
		{"retry budget", func(p *profile.Profile) bool { return p.Retry.Tokens.Ratio > 0 }},
		{"early ack", func(p *profile.Profile) bool { return p.Workers.Ack != profile.AckAfterCommit }},
		{"replay", func(p *profile.Profile) bool { return p.Publish.Replay.Share > 0 }},
		{"calls", func(p *profile.Profile) bool { return p.Effect.Kind != profile.EffectNone }},
		{"redrive", func(p *profile.Profile) bool { return p.Redrive.Rate > 0 }},
		{"queues", func(p *profile.Profile) bool { return len(p.Topology.Queues) > 0 }},
		{"batches", func(p *profile.Profile) bool { return p.Workers.Batch.Size > 0 }},
		{"quota", func(p *profile.Profile) bool { return p.Workers.Service.Quota > 0 }},
		{"long transaction", func(p *profile.Profile) bool { return p.Workers.Service.InTransaction }},
		{"short drain", func(p *profile.Profile) bool { return p.Drain.Timeout <= shortDrain }},
	}
}

// Coverage counts how often each kind of fault was combined with each setting in the drills so far.
type Coverage struct {
	broker string                    // "" before the first drill
	cells  map[string]map[string]int // by kind of fault, then by column
}

func coverageColumns() []string {
	publishModes := []string{"direct", "outbox", "db-first", "publish-first"}
	inboxStrategies := []string{"transaction", "statement", "batch"}
	workers := []string{"in process", "processes"}
	retryStrategies := []string{"ttl-tiers", "message-ttl", "delayed-retry", "requeue", "sleep"}
	orderPolicies := []string{anyOrder, "ignore-stale", "wait-for-gap", "sharded"}
	all := slices.Concat(publishModes, inboxStrategies, workers, retryStrategies, orderPolicies)
	for _, o := range coverageOptions() {
		all = append(all, o.name)
	}
	return all
}

// anyOrder is the column for events that can overtake each other, without an order policy.
const anyOrder = "any order"

// orderColumn returns the column of a drill's order policy, or "" if no event can overtake another.
func orderColumn(p *profile.Profile) string {
	switch {
	case !p.ChecksOrder():
		return ""
	case p.Order.Policy == profile.OrderNone:
		return anyOrder
	default:
		return p.Order.Policy
	}
}

// Cover counts each fault of a drill against each of the drill's settings.
func (c *Coverage) Cover(p *profile.Profile) {
	if c.cells == nil {
		c.cells = map[string]map[string]int{}
	}
	c.broker = p.Broker
	workers := "in process"
	if p.Workers.Processes > 0 {
		workers = "processes"
	}
	columns := []string{p.Publish.Mode, p.Inbox.Strategy, workers, p.Topology.Strategy, orderColumn(p)}
	for _, o := range coverageOptions() {
		if o.has(p) {
			columns = append(columns, o.name)
		}
	}
	for _, f := range p.Faults {
		row := c.cells[f.Kind]
		if row == nil {
			row = map[string]int{}
			c.cells[f.Kind] = row
		}
		for _, column := range columns {
			row[column]++
		}
	}
}

// CoverageTable is the saved form of a Coverage.
type CoverageTable struct {
	Settings []string        `json:"settings"`
	Faults   []FaultCoverage `json:"faults"` // every kind that could have been drawn
}

// FaultCoverage counts how often a kind of fault was combined with each setting.
type FaultCoverage struct {
	Kind   string         `json:"kind"`
	Counts map[string]int `json:"counts"` // by setting; one that is missing was never combined with it
}

// Table returns the counts so far.
func (c *Coverage) Table() *CoverageTable {
	t := &CoverageTable{Settings: coverageColumns()}
	for _, drawable := range candidatesOn(c.broker) {
		kind := drawable.faultKind()
		if !slices.ContainsFunc(t.Faults, func(f FaultCoverage) bool { return f.Kind == kind }) {
			t.Faults = append(t.Faults, FaultCoverage{kind, c.cells[kind]})
		}
	}
	return t
}
