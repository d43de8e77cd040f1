package profile

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"strings"

	"spillway/internal/envelope"
)

// A rule is about several keys at once. It runs when the keys that it reads have no problem of their own.
type rule struct {
	reads []string
	check func(*ruleContext)
}

// rules returns every rule over several keys. Simple ranges are in the table, and so is "not above another key".
func rules() []rule {
	return []rule{
		{[]string{"load.mode", "load.rate", "load.shape", "load.backlog"}, openHasARate},
		{[]string{"load", "publish.mode", "topology.max_length", "service", "topology.isolation"}, backlogFits},
		{[]string{"workers.pool_size", "inbox.strategy", "faults"}, poolFits},
		{[]string{"load.mode", "load.rate", "load.duration", "load.warmup"}, offersMessages},
		{[]string{"load.mode", "load.shape", "load.arrivals", "publish.mode"}, closedHasNoSchedule},
		{[]string{"load.shape", "load.arrivals"}, shapeFits},
		{[]string{"load.sizes"}, sizesFit},
		{[]string{"load.bad"}, badSharesFit},
		{[]string{"load.bad", "service", "message.id"}, badFieldsFit},
		{[]string{"load.schemas", "load.aggregates"}, schemasFit},
		{[]string{"workers.fail"}, failSharesFit},
		{[]string{"workers.service"}, serviceFits},
		{[]string{"effect.kind", "effect.key", "effect.key_format"}, keyFormatNeedsKey},
		{[]string{"workers.processes", "workers.count", "workers.concurrency", "workers.adaptive", "workers.scale"}, backpressureIsOfOneProcess},
		{[]string{"topology.tiers"}, tiersRise},
		{[]string{"topology.tiers", "topology.time_scale", "topology.jitter"}, tiersLastAMillisecond},
		{[]string{"topology.delivery_limit"}, deliveryLimitActs},
		{[]string{"topology.delivery_limit_to", "expect.lost"}, noLosingCycle},
		{[]string{"topology.strategy"}, noDelayedExchange},
		{[]string{"topology.queue_type", "topology.strategy", "topology.nodes"}, classicQueuesCan},
		{[]string{"topology", "retry.attempts", "order.policy"}, sleepEndsInTime},
		{[]string{"topology.isolation", "topology.declare"}, somethingIsDeclared},
		{[]string{"topology.management"}, managementSuffices},
		{[]string{"inbox.strategy"}, databaseIsNeeded},
		{[]string{"inbox.strategy", "workers.ack"}, ackFits},
		{[]string{"inbox.strategy", "workers.processes"}, processesFit},
		{[]string{"inbox.retention", "retry.max_age", "topology.parking_retention", "topology.tiers", "topology.time_scale", "topology.jitter"}, retentionSuffices},
		{[]string{"inbox.retention"}, partitionsStayFew},
		{[]string{"topology.strategy", "workers.ack"}, returnsNeedADelivery},
		{[]string{"topology.strategy", "faults"}, faultsNeedTiers},
		{[]string{"load.aggregates", "order", "inbox.strategy"}, ordersAreWatched},
		{[]string{"order", "topology", "workers", "load.publishers", "publish.mode", "redrive.rate"}, shardsKeepTheirOrder},
		{[]string{"effect", "workers.processes", "inbox.strategy"}, effectFits},
		{[]string{"network", "workers.processes"}, delaysCanBe},
		{[]string{"message", "service", "setup"}, userServiceIsWhole},
		{[]string{"service"}, userServiceIsAlone},
		{[]string{"service", "setup", "topology"}, serviceInUseIsLeftAlone},
		{[]string{"service.observe", "service.command", "topology.isolation"}, wireNeedsStartedService},
		{[]string{"service.done"}, oneTellsWhatIsDone},
		{[]string{"service.done.key", "service.command", "topology.isolation", "load.aggregates"}, businessKeyIsUnique},
		{[]string{"service.done", "expect.without_effect"}, effectsAreCounted},
		{nil, sweepFits},
		{[]string{"broker", "topology.strategy"}, brokerCan},
		{[]string{"broker"}, kafkaIsUsed},
		{[]string{"broker"}, sqsIsUsed},
		{[]string{"broker"}, jetStreamIsUsed},
		{[]string{"broker"}, messageKeyIsUsed},
		{nil, faultsFit},
		{nil, faultsDoNotOverlap},
		{nil, thresholdsParse},
		{nil, keysHaveMeaning},
		{nil, retryKeysHaveMeaning},
		{nil, orderKeysHaveMeaning},
	}
}

// ruleContext is what a rule sees: the profile, which keys are sound, and where to report.
type ruleContext struct {
	*Profile
	d *decoder
}

// sound reports whether neither the key, nor one above or below it, has a problem already.
func (j *ruleContext) sound(path string) bool {
	for broken := range j.d.broken {
		if broken == path || broken == "" || strings.HasPrefix(broken, path+".") || strings.HasPrefix(path, broken+".") {
			return false
		}
	}
	return true
}

// report places a problem at a key, or at the nearest key above it that was written.
func (j *ruleContext) report(path, format string, args ...any) {
	at := j.d.root
	for p := path; p != ""; p = p[:max(0, strings.LastIndexByte(p, '.'))] {
		if given, ok := j.d.given[p]; ok {
			at = given
			break
		}
	}
	j.d.problems = append(j.d.problems, Problem{File: at.file, Line: at.line, Column: at.column, Path: path,
		Message: fmt.Sprintf(format, args...)})
}

// validate runs the rules over a decoded profile.
func (d *decoder) validate(p *Profile, checks []Check) {
	j := &ruleContext{Profile: p, d: d}
	for _, f := range table {
		j.bounded(f)
	}
	for _, r := range rules() {
		sound := true
		for _, path := range r.reads {
			sound = sound && j.sound(path)
		}
		if sound {
			r.check(j)
		}
	}
	for _, check := range checks {
		check(p, func(path, message string) {
			if j.sound(path) {
				j.report(path, "%s", message)
			}
		})
	}
}

// bounded checks one row's bounds by another key, naming both values.
func (j *ruleContext) bounded(f Field) {
	for _, b := range []struct {
		other, words string
		breached     func(mine, other int64) bool
	}{
		{f.AtMost, "above", func(mine, other int64) bool { return mine > other }},
		{f.AtLeast, "below", func(mine, other int64) bool { return mine < other }},
	} {
		if b.other == "" || !j.sound(f.Path) || !j.sound(b.other) {
			continue
		}
		mine, other := at(j.Profile, f.Path), at(j.Profile, b.other)
		if b.breached(mine.Int(), other.Int()) {
			j.report(f.Path, "%v is %s %s, which is %v", mine.Interface(), b.words, b.other, other.Interface())
		}
	}
}

// clampDefaults lowers and raises defaults that another key bounds: a prefetch of 1 alone is a sound profile. In queues that are there already there is
// nothing to declare.
func (d *decoder) clampDefaults(p *Profile) {
	p.keepUnusedKafkaDefaults()
	if _, written := d.given["topology.declare"]; !written && p.Topology.Isolation == "predeclared" {
		p.Topology.Declare = "none"
	}
	for _, f := range table {
		if _, written := d.given[f.Path]; written {
			continue
		}
		if f.AtMost != "" {
			v := at(p, f.Path)
			v.SetInt(min(v.Int(), max(1, at(p, f.AtMost).Int())))
		}
		if f.AtLeast != "" {
			v := at(p, f.Path)
			v.SetInt(max(v.Int(), at(p, f.AtLeast).Int()))
		}
	}
}

// at returns the struct field of a path without lists.
func at(p *Profile, path string) reflect.Value {
	v := reflect.ValueOf(p).Elem()
	for _, part := range strings.Split(path, ".") {
		i, _ := member(v.Type(), part)
		v = v.Field(i)
	}
	return v
}

func openHasARate(j *ruleContext) {
	if !j.Load.Closed() && !j.Load.ReplaysOnly() && j.Load.Rate == 0 && j.Load.Backlog == 0 {
		j.report("load.rate", "is required, above 0, unless load.mode is closed or every part of load.shape is a replay")
	}
}

func offersMessages(j *ruleContext) {
	if j.Load.Closed() || j.Load.Rate == 0 { // the latter is openHasARate's, or a replay's
		return
	}
	total := math.Floor(j.Load.Rate * (j.Load.Warmup + j.Load.Duration).Seconds())
	if total < 1 {
		j.report("load.rate", "%v messages/s over %s offer no message at all", j.Load.Rate, durationText(j.Load.Warmup+j.Load.Duration))
	}
	if total+float64(j.Load.Backlog) > maxOffered {
		j.report("load.rate", "%v messages/s over %s offer more messages than one run accounts for (2^30)", j.Load.Rate, durationText(j.Load.Warmup+j.Load.Duration))
	}
}

// maxOffered is as many as the ledger of one run keeps a state of.
const maxOffered = 1 << 30

func badSharesFit(j *ruleContext) {
	sum, first := 0.0, map[string]int{}
	for i, bad := range j.Load.Bad {
		sum += bad.Share
		if before, twice := first[bad.Kind+bad.Field]; twice {
			j.report(fmt.Sprintf("load.bad.%d.kind", i), "%q is there already, as item %d", bad.Kind, before)
		}
		first[bad.Kind+bad.Field] = i
	}
	j.sharesFit("load.bad", sum)
}

// badFieldsFit sees that each field to spoil is one that can be, and is named where there is one.
func badFieldsFit(j *ruleContext) {
	for i, bad := range j.Load.Bad {
		at := fmt.Sprintf("load.bad.%d.", i)
		field := bad.Kind == "missing-field" || bad.Kind == "unknown-schema" || bad.Kind == "out-of-range"
		_, err := envelope.ParseIDPlace("body:" + bad.Field)
		switch {
		case !j.Service.Given() && bad.Field != "":
			j.report(at+"field", "has no meaning for spillway's own messages, whose fields are known")
		case !j.Service.Given():
		case bad.Kind == "empty-id" && cmp.Or(j.Message.ID, "message_id") == "message_id":
			j.report(at+"kind", "%s is not possible with message.id: message_id, since nobody could say what became of a message without that; "+
				"it is for a service whose id stands elsewhere, and takes it away there", bad.Kind)
		case field && bad.Field == "":
			j.report(at+"kind", "%s needs a field for a service of your own, such as field: /order/count", bad.Kind)
		case field && err != nil:
			j.report(at+"field", "%s leads to no field; want names behind slashes, such as /order/sku", shown(bad.Field))
		case !field && bad.Field != "":
			j.report(at+"field", "has no meaning for %s; want it with missing-field, unknown-schema or out-of-range", bad.Kind)
		}
	}
}

// shareTolerance allows for ten shares of 0.1, whose sum in floating point may be above 1.
const shareTolerance = 1e-9

// sharesFit refuses shares that are more than all.
func (j *ruleContext) sharesFit(path string, sum float64) {
	if sum > 1+shareTolerance {
		j.report(path, "the shares add up to %.4g; at most 1 is possible", sum)
	}
}

func failSharesFit(j *ruleContext) { j.sharesFit("workers.fail", j.Workers.Fail.sum()) }

func (f Fail) sum() float64 { return f.Transient + f.Permanent + f.Refused + f.Dies + f.Unknown }

func serviceFits(j *ruleContext) {
	s := j.Workers.Service
	uniform := s.Distribution == "uniform"
	switch {
	case uniform && s.Max == 0:
		j.report("workers.service.max", "is required for the distribution uniform")
	case uniform && s.Mean != 0:
		j.report("workers.service.mean", "has no meaning with the distribution uniform; set min and max")
	case !uniform && (s.Min != 0 || s.Max != 0):
		j.report("workers.service", "min and max have no meaning with the distribution %s; set mean", s.Distribution)
	case s.Distribution != "fixed" && !uniform && s.Mean == 0:
		j.report("workers.service.mean", "is required for the distribution %s", s.Distribution)
	case s.Slots > 0 && !uniform && s.Mean == 0:
		j.report("workers.service.slots", "has no meaning for a service that takes no time; set workers.service.mean")
	}
}

func thresholdsParse(j *ruleContext) {
	for i, text := range j.Thresholds {
		path := fmt.Sprintf("thresholds.%d", i)
		if !j.sound(path) {
			continue
		}
		if _, err := ParseThreshold(text); err != nil {
			j.report(path, "%v", err)
		}
	}
}
