package drill

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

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

// Table writes the coverage table, with a row for every kind of fault that could have been drawn.
func (c *Coverage) Table(w io.Writer) error {
	columns := coverageColumns()
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "fault\t%s\t\n", strings.Join(columns, "\t"))
	var kinds []string
	for _, drawable := range candidatesOn(c.broker) {
		if kind := drawable.faultKind(); !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	for _, kind := range kinds {
		fmt.Fprintf(t, "%s\t", kind)
		for _, column := range columns {
			fmt.Fprintf(t, "%d\t", c.cells[kind][column])
		}
		fmt.Fprintln(t)
	}
	return t.Flush()
}
