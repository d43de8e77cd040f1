package profile

import (
	"fmt"
	"strings"
)

// This file has the defaults that depend on other keys.

// adjustDefaults adjusts those defaults. For example, workers.prefetch 1 lowers that of workers.concurrency.
func (d *decoder) adjustDefaults(p *Profile) {
	p.keepUnusedKafkaDefaults()
	d.followChoices(p)
	d.followPartitions(p)
	d.followNoWorkers(p)
	d.followVersions(p)
	p.Workers.Service.followPercentiles()
	d.followClassTimes(p)
	d.followPoll(p)
	d.followPools(p)
	d.fitBounds(p)
	d.followQueues(p)
	if !p.Service.Configured() { // profiles of earlier releases state false, also without a service
		p.Service.DiscardsInvalid = nil
	}
}

// followers lists the choices that work with only one value of other keys. Neither broker nor a key of expect ever
// follows, since they say what is tested and what passes. Nor does a key whose value only the user can know.
var followers = []struct{ choice, needs string }{
	{"topology.queue_type=classic", "topology.dead_letter_strategy=at-most-once topology.delivery_limit=-1"},
	{"topology.isolation=predeclared", "topology.declare=none"},
	{"topology.management=read", "topology.isolation=prefix topology.declare=arguments"},
	{"topology.management=none", "topology.isolation=prefix topology.declare=arguments"},
	{"order.policy=sharded", "topology.strategy=sleep workers.concurrency=1"},
}

// followChoices gives a key that has its default the value that a choice needs. A saved profile states every default, so
// a stated one follows too, but only a choice that is overridden. An overridden value never changes.
func (d *decoder) followChoices(p *Profile) {
	for _, f := range followers {
		choice, chosen, _ := strings.Cut(f.choice, "=")
		if structFieldAt(p, choice).String() != chosen {
			continue
		}
		for need := range strings.FieldsSeq(f.needs) {
			path, value, _ := strings.Cut(need, "=")
			v := structFieldAt(p, path)
			from := settingText(v)
			_, written := d.positions[path]
			mayFollow := !written || (d.overridden(choice) && !d.overridden(path))
			if mayFollow && from == tableRow(path).Default {
				d.scalar(&node{kind: scalar, at: d.root, text: value}, v, path)
				p.Adjusted = append(p.Adjusted, Adjustment{Path: path, From: from, To: value, Cause: choice, CauseValue: chosen})
			}
		}
	}
}

// followPartitions raises the default of inbox.retention.every if it would make too many partitions.
func (d *decoder) followPartitions(p *Profile) {
	const path = "inbox.retention.every"
	r := &p.Inbox.Retention
	if _, written := d.positions[path]; !written && r.hasTooManyPartitions() {
		from := durationText(r.Every)
		r.Every = r.shortestPartition()
		p.Adjusted = append(p.Adjusted, Adjustment{Path: path, From: from, To: durationText(r.Every), Cause: "inbox.retention.policy", CauseValue: r.Policy})
	}
}

// Adjustment is a key that Parse has changed to fit another: a choice, or an upper bound that is overridden.
type Adjustment struct {
	Path, From, To    string // such as workers.concurrency, 8 and 4
	Cause, CauseValue string // such as workers.prefetch and 4
	IsLowering        bool   // Cause is an upper bound
	Except            string // the items of topology.queues that have their own value of Cause; nothing has changed then
}

// AdjustmentNotes returns a sentence for each key that has changed others.
func (p *Profile) AdjustmentNotes() (notes []string) {
	for i, a := range p.Adjusted {
		if a.Except != "" {
			notes = append(notes, fmt.Sprintf("%s is %s, except where %s has its own value: %s", a.Cause, a.CauseValue, queuesKey, a.Except))
			continue
		}
		if i > 0 && p.Adjusted[i-1].Cause == a.Cause {
			notes[len(notes)-1] += fmt.Sprintf(", and %s from %s to %s", a.Path, a.From, a.To)
			continue
		}
		verb := "changed"
		if a.IsLowering {
			verb = "lowered"
		}
		notes = append(notes, fmt.Sprintf("%s is %s, so %s is %s from %s to %s", a.Cause, a.CauseValue, a.Path, verb, a.From, a.To))
	}
	return notes
}
