package profile

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"spillway/internal/envelope"
)

// A rule validates a combination of keys. Its check runs only if every key or section in reads is
// valid on its own; with no reads, it always runs.
type rule struct {
	reads []string
	check func(*validator)
}

// rules returns all rules that involve several keys. Ranges, and bounds set by another key, are in
// the key table.
func rules() []rule {
	return []rule{
		{[]string{"load.mode", "load.rate", "load.shape", "load.backlog", classesKey}, checkRateRequired},
		{[]string{"load", "publish.mode", "topology.max_length", "service", "topology.isolation"}, checkBacklog},
		{[]string{"workers.pool_size", "inbox.strategy", "faults"}, checkPool},
		{[]string{"load.mode", "load.rate", "load.duration", "load.warmup"}, checkMessageCount},
		{[]string{"load.mode", "load.shape", "load.arrivals", "publish.mode"}, checkClosedMode},
		{[]string{"load.shape", "load.arrivals"}, checkShape},
		{[]string{"load.sizes"}, checkSizes},
		{[]string{"load", "effect"}, checkCompactBodies},
		{[]string{"load", "publish"}, checkConfirmWindow},
		{[]string{"workers.count"}, checkPublishOnly},
		{[]string{"topology.subscriber", "topology.subscribers"}, checkSubscribers},
		{[]string{"topology.memory_limit", "faults"}, checkMemoryLimit},
		{[]string{"load.bad"}, checkBadShares},
		{[]string{"load.bad", "service", "message.id"}, checkBadFields},
		{[]string{"load.schemas", "load.aggregates"}, checkSchemas},
		{[]string{"workers.fail"}, checkFailShares},
		{[]string{"workers.service"}, checkWorkersServiceTime},
		{[]string{"load", "broker"}, checkClasses},
		{[]string{"topology", "workers", "load", "broker", "order"}, checkQueues},
		{[]string{"workers", "inbox.strategy", "effect", "order", "topology", "faults", "load"}, checkBatch},
		{[]string{"workers", "broker", "kafka.group", "order.policy", queuesKey}, checkPoll},
		{[]string{"workers.service", "workers.processes", "inbox.strategy"}, checkDependencyLimits},
		{[]string{"effect.kind", "effect.key", "effect.key_format"}, checkKeyFormat},
		{[]string{"workers.processes", "workers.count", "workers.concurrency", "workers.adaptive", "workers.scale"}, checkBackpressure},
		{[]string{"topology.tiers"}, checkTiers},
		{[]string{"topology.tiers", "topology.time_scale", "topology.jitter"}, checkMinTierDelay},
		{[]string{"topology.delivery_limit"}, checkDeliveryLimit},
		{[]string{"topology.delivery_limit_to", "expect.lost"}, checkDeadLetterCycle},
		{[]string{"topology.strategy"}, checkDelayedExchange},
		{[]string{"topology.queue_type", "topology.strategy", "topology.nodes"}, checkClassicQueues},
		{[]string{"topology", "retry.attempts", "order.policy"}, checkSleepTimeout},
		{[]string{"topology.isolation", "topology.declare"}, checkDeclare},
		{[]string{"topology.management"}, checkManagement},
		{[]string{"inbox.strategy"}, checkDatabaseRequired},
		{[]string{"inbox.strategy", "workers.ack"}, checkAck},
		{[]string{"inbox.strategy", "workers.processes"}, checkProcessFaults},
		{[]string{"inbox.retention", "retry.max_age", "topology.parking_retention", "topology.tiers", "topology.time_scale", "topology.jitter"}, checkRetention},
		{[]string{"inbox.retention"}, checkPartitionCount},
		{[]string{"topology.strategy", "workers.ack"}, checkEarlyAck},
		{[]string{"topology.strategy", "faults"}, checkRetryQueueFaults},
		{[]string{"load.aggregates", "order", "inbox.strategy"}, checkOrderSupport},
		{[]string{"order", "topology", "workers", "load.publishers", "publish.mode", "redrive.rate"}, checkSharded},
		{[]string{"effect", "workers.processes", "inbox.strategy"}, checkEffect},
		{[]string{"network", "workers.processes"}, checkNetworkDelays},
		{[]string{"message", "service", "setup"}, checkService},
		{[]string{"message.versions", "load.aggregates"}, checkVersions},
		{[]string{"request", "message", "service", "load", "publish", "broker", "faults"}, checkRequest},
		{[]string{"service.also", "service.companions", "faults"}, checkProcesses},
		{[]string{"service"}, checkBuiltinOnlyKeys},
		{[]string{"service", "setup", "topology"}, checkRunningService},
		{[]string{"service.observe", "service.command", "topology.isolation"}, checkObserveWire},
		{[]string{"service", "topology", "broker", "request"}, checkServiceTimeScale},
		{[]string{"service.done"}, checkServiceDone},
		{[]string{"service"}, checkServiceWrites},
		{[]string{"service"}, checkSources},
		{[]string{"service", "faults"}, checkDependency},
		{[]string{"service", "faults"}, checkCommitFaults},
		{[]string{"service.done.key", "service.command", "topology.isolation", "load.aggregates"}, checkBusinessKey},
		{[]string{"service.done", "expect.without_effect"}, checkWithoutEffect},
		{nil, checkSweep},
		{[]string{"broker", "topology.strategy"}, checkBrokerSupport},
		{[]string{"broker"}, checkKafkaKeys},
		{[]string{"broker"}, checkSQSKeys},
		{[]string{"broker"}, checkJetStreamKeys},
		{[]string{"broker"}, checkMessageKey},
		{nil, checkFaults},
		{nil, checkFaultOverlap},
		{nil, checkThresholds},
		{nil, checkIneffectiveKeys},
		{nil, checkIneffectiveRetryKeys},
		{nil, checkIneffectiveOrderKeys},
	}
}

// validator gives a rule the decoded profile and collects the problems that it reports.
type validator struct {
	*Profile
	d *decoder
}

// valid reports whether the key, its parents and its children are all free of decoding problems.
func (v *validator) valid(path string) bool {
	for invalid := range v.d.invalid {
		isParent := invalid == "" || strings.HasPrefix(path, invalid+".")
		isChild := strings.HasPrefix(invalid, path+".")
		if invalid == path || isParent || isChild {
			return false
		}
	}
	return true
}

// report records a problem at the position of the key or, if it was omitted, of its nearest parent.
func (v *validator) report(path, format string, args ...any) {
	at := v.d.root
	for p := path; p != ""; p = p[:max(0, strings.LastIndexByte(p, '.'))] {
		if given, ok := v.d.positions[p]; ok {
			at = given
			break
		}
	}
	v.d.problems = append(v.d.problems, at.problem(path, fmt.Sprintf(format, args...)+v.defaultNote(path)))
}

// defaultNote returns the end of a problem's message if the user has not written its key, and otherwise "".
func (v *validator) defaultNote(path string) string {
	_, isWritten := v.d.positions[path]
	if row := tableRow(path); isWritten || row == nil || row.Default == "" {
		return ""
	}
	return " (this key is not set, so it has its default)"
}

// validate runs the rules over a decoded profile.
func (d *decoder) validate(p *Profile, checks []Check) {
	v := &validator{Profile: p, d: d}
	for _, f := range keyTable {
		v.checkBounds(f)
	}
	for _, check := range checks { // first, because one may read UserService.Templates
		check(p, func(path, message string) {
			if v.valid(path) {
				v.report(path, "%s", message)
			}
		})
	}
	for _, r := range rules() {
		valid := true
		for _, path := range r.reads {
			valid = valid && v.valid(path)
		}
		if valid {
			r.check(v)
		}
	}
}

// structFieldAt returns the struct field for a path that contains no list index.
func structFieldAt(p *Profile, path string) reflect.Value { return fieldBelow(p, path) }

// fieldBelow is structFieldAt for a pointer to any section.
func fieldBelow(section any, path string) reflect.Value {
	v := reflect.ValueOf(section).Elem()
	for _, part := range strings.Split(path, ".") {
		i, _ := fieldIndex(v.Type(), part)
		v = v.Field(i)
	}
	return v
}

func checkRateRequired(v *validator) {
	if v.Load.offersNothing() && v.Load.TotalBacklog() == 0 {
		v.report("load.rate", "is required, above 0, unless load.mode is closed, load.backlog is set or every part of load.shape is a replay")
	}
}

func checkMessageCount(v *validator) {
	if v.Load.Closed() || v.Load.Rate == 0 { // checkRateRequired covers a rate of 0
		return
	}
	total := math.Floor(v.Load.Rate * (v.Load.Warmup + v.Load.Duration).Seconds())
	if total < 1 {
		v.report("load.rate", "%v messages/s for %s is less than one message; raise the rate or the duration", v.Load.Rate, durationText(v.Load.Warmup+v.Load.Duration))
	}
	if total+float64(v.Load.TotalBacklog()) > maxOffered {
		v.report("load.rate", "%v messages/s for %s exceeds the limit of 2^30 messages per run; lower the rate or the duration", v.Load.Rate, durationText(v.Load.Warmup+v.Load.Duration))
	}
}

// maxOffered is the number of messages that the ledger, which accounts for every message of a run,
// can track.
const maxOffered = 1 << 30

// checkBadShares rejects duplicate or unusable items of load.bad, and shares that add up to more than 1.
func checkBadShares(v *validator) {
	sum := 0.0
	indexOf := map[string]int{}
	for i, bad := range v.Load.Bad {
		sum += bad.Share
		if earlier, duplicate := indexOf[bad.Kind+bad.Field]; duplicate {
			v.report(fmt.Sprintf("load.bad.%d.kind", i), "%q duplicates item %d", bad.Kind, earlier)
		}
		indexOf[bad.Kind+bad.Field] = i
		if bad.Kind == BadNULCharacter && !v.Service.Configured() {
			v.report(fmt.Sprintf("load.bad.%d.kind", i), "%s applies only to a service of your own", bad.Kind)
		}
	}
	v.checkShareSum("load.bad", sum)
}

// checkBadFields checks the items of load.bad: each kind of invalid message must be possible, and
// must have a valid field path exactly when it needs one.
func checkBadFields(v *validator) {
	for i, bad := range v.Load.Bad {
		pathPrefix := fmt.Sprintf("load.bad.%d.", i)
		needsField := slices.Contains([]string{"missing-field", "unknown-schema", "out-of-range"}, bad.Kind)
		takesField := needsField || bad.Kind == BadNULCharacter
		_, err := envelope.ParseIDPlace("body:" + bad.Field)
		switch {
		case !v.Service.Configured() && bad.Field != "":
			v.report(pathPrefix+"field", "applies only to your own service; spillway knows the fields of its built-in messages")
		case !v.Service.Configured():
		case bad.Kind == "empty-id" && cmp.Or(v.Message.ID, "message_id") == "message_id":
			v.report(pathPrefix+"kind", "%s is not possible with message.id: message_id, because the run could not track a message without it; "+
				"use it only if message.id names another location", bad.Kind)
		case needsField && bad.Field == "":
			v.report(pathPrefix+"kind", "%s needs a field for a service of your own, such as field: /order/count", bad.Kind)
		case needsField && err != nil:
			v.report(pathPrefix+"field", "%s is not a field path; want slash-separated names, such as /order/sku", quoteShort(bad.Field))
		case !takesField && bad.Field != "":
			v.report(pathPrefix+"field", "does not apply to %s, only to missing-field, unknown-schema, out-of-range and nul-character", bad.Kind)
		}
	}
}

// shareTolerance absorbs rounding errors: in floating point, ten shares of 0.1 may add up to more
// than 1.
const shareTolerance = 1e-9

// checkShareSum rejects shares that add up to more than 1.
func (v *validator) checkShareSum(path string, sum float64) {
	if sum > 1+shareTolerance {
		v.report(path, "the shares add up to %.4g; at most 1 is possible", sum)
	}
}

func checkFailShares(v *validator) { v.checkShareSum("workers.fail", v.Workers.Fail.sum()) }

func (f Fail) sum() float64 { return f.Transient + f.Permanent + f.Refused + f.Dies + f.Unknown }

func checkThresholds(v *validator) {
	for i, text := range v.Thresholds {
		path := fmt.Sprintf("thresholds.%d", i)
		if !v.valid(path) {
			continue
		}
		if _, err := ParseThreshold(text); err != nil {
			v.report(path, "%v", err)
		}
	}
}
