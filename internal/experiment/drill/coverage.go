package drill

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"spillway/internal/profile"
)

// option is something that a drill has or has not, as the coverage names it.
type option struct {
	name string
	has  func(*profile.Profile) bool
}

func options() []option {
	return []option{
		{"few attempts", func(p *profile.Profile) bool { return p.Retry.Attempts < manyAttempts }},
		{"retry budget", func(p *profile.Profile) bool { return p.Retry.Tokens.Ratio > 0 }},
		{"early ack", func(p *profile.Profile) bool { return p.Workers.Ack != profile.AckAfterCommit }},
		{"replay", func(p *profile.Profile) bool { return p.Publish.Replay.Share > 0 }},
		{"calls", func(p *profile.Profile) bool { return p.Effect.Kind != profile.EffectNone }},
		{"redrive", func(p *profile.Profile) bool { return p.Redrive.Rate > 0 }},
		{"cut drain", func(p *profile.Profile) bool { return p.Drain.Timeout <= cutDrain }},
	}
}

// Coverage counts, for each kind of fault, the settings that it has met in some drills.
type Coverage struct {
	broker string // of the drills; "" before the first
	cells  map[string]map[string]int
}

// settingsMet are the columns of the coverage.
func settingsMet() []string {
	all := []string{"direct", "outbox", "db-first", "publish-first", "transaction", "statement", "batch", "in process", "processes", "ttl-tiers", "message-ttl",
		"delayed-retry", "requeue", "sleep", anyOrder, "ignore-stale", "wait-for-gap", "sharded"}
	for _, o := range options() {
		all = append(all, o.name)
	}
	return all
}

// anyOrder stands for events that can overtake each other, and nothing done about it.
const anyOrder = "any order"

// orderMet returns the column of a drill's order policy; "" where no event can overtake another, for which there is none.
func orderMet(p *profile.Profile) string {
	switch {
	case !p.WatchesOrder():
		return ""
	case p.Order.Policy == profile.OrderNone:
		return anyOrder
	default:
		return p.Order.Policy
	}
}

// Cover adds a drill.
func (c *Coverage) Cover(p *profile.Profile) {
	if c.cells == nil {
		c.cells = map[string]map[string]int{}
	}
	c.broker = p.Broker
	workers := "in process"
	if p.Workers.Processes > 0 {
		workers = "processes"
	}
	all := []string{p.Publish.Mode, p.Inbox.Strategy, workers, p.Topology.Strategy, orderMet(p)}
	for _, o := range options() {
		if o.has(p) {
			all = append(all, o.name)
		}
	}
	for _, f := range p.Faults {
		row := c.cells[f.Kind]
		if row == nil {
			row = map[string]int{}
			c.cells[f.Kind] = row
		}
		for _, met := range all {
			row[met]++
		}
	}
}

// Table writes how often each kind of fault has met each setting, all kinds included that could have been drawn.
func (c *Coverage) Table(w io.Writer) error {
	columns := settingsMet()
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "fault\t%s\t\n", strings.Join(columns, "\t"))
	var kinds []string
	for _, one := range candidatesOn(c.broker) {
		if kind := one.kind(); !slices.Contains(kinds, kind) {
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
