package drill

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// This file draws the faults of a random drill.

// faultCandidate is a fault, with the condition under which it is supported and certain to have an
// effect.
type faultCandidate struct {
	family string // two faults of one family would interfere
	yaml   string // YAML keys other than from and for
	fits   func(randomSettings) bool
	slow   bool // recovery takes seconds, during which other faults have no effect
}

func alwaysFits(randomSettings) bool { return true }

func (c *faultCandidate) faultKind() string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(c.yaml, "kind: "), ",")
	return kind
}

// candidatesOn returns the candidates that a broker supports.
func candidatesOn(broker string) []faultCandidate {
	on := profile.Profile{Broker: broker}
	return slices.DeleteFunc(allCandidates(), func(c faultCandidate) bool { return on.FaultKindUnsupported(c.faultKind()) != "" })
}

func allCandidates() []faultCandidate {
	inProcess := func(s randomSettings) bool { return s.processes == 0 }
	multiProcess := func(s randomSettings) bool { return s.processes > 0 }
	return []faultCandidate{
		{family: "database", yaml: "kind: postgres.stop", fits: alwaysFits, slow: true},
		{family: "database", yaml: "kind: postgres.freeze", fits: alwaysFits},
		{family: "database", yaml: "kind: postgres.held-snapshot", fits: alwaysFits},
		{family: "database", yaml: "kind: postgres.row-lock", fits: alwaysFits},
		{family: "database", yaml: "kind: postgres.pool-squeeze, leave: 1", fits: func(s randomSettings) bool {
			return s.processes == 0 && s.inboxStrategy != "batch" && s.arrivals == "poisson" // evenly spaced arrivals would always find the pool idle
		}},
		{family: "database", yaml: "kind: network.delay, target: database, delay: 50ms", fits: inProcess},
		{family: "database", yaml: "kind: network.reset, target: database", fits: inProcess},
		{family: "broker", yaml: "kind: broker.restart", fits: alwaysFits, slow: true},
		{family: "broker", yaml: "kind: broker.kill", fits: alwaysFits, slow: true},
		{family: "broker", yaml: "kind: broker.freeze", fits: alwaysFits},
		{family: "broker", yaml: "kind: broker.memory-alarm", fits: alwaysFits},
		{family: "broker", yaml: "kind: broker.disk-alarm", fits: alwaysFits},
		{family: "broker", yaml: "kind: broker.close-connections", fits: alwaysFits},
		{family: "broker", yaml: "kind: topology.binding-removed", fits: func(s randomSettings) bool { return s.publishMode == "direct" && s.order != profile.OrderWaitForGap }},
		{family: "broker", yaml: "kind: topology.binding-removed, binding: retry", fits: func(s randomSettings) bool { return s.transient > 0 && s.retriesByCopy() }},
		{family: "broker", yaml: "kind: topology.parking-unavailable", fits: func(s randomSettings) bool { return s.permanent > 0 }},
		{family: "broker", yaml: "kind: network.jitter, target: broker, delay: 20ms", fits: inProcess},
		{family: "broker", yaml: "kind: network.reset, target: broker", fits: inProcess},
		{family: "broker", yaml: "kind: network.bandwidth, target: broker, bandwidth: 131072", fits: inProcess},
		{family: "workers", yaml: "kind: workers.fail, fail: {transient: 0.5}", fits: alwaysFits},
		{family: "workers", yaml: "kind: workers.kill, point: after-commit, times: 2", fits: multiProcess},
		{family: "workers", yaml: "kind: workers.kill, point: before-commit, times: 2", fits: func(s randomSettings) bool { return s.processes > 0 && s.inboxStrategy == "transaction" }},
		{family: "workers", yaml: "kind: workers.kill, point: after-retry, times: 2", fits: func(s randomSettings) bool { return s.processes > 0 && s.transient > 0 && s.retriesByCopy() }},
		{family: "workers", yaml: "kind: workers.freeze", fits: multiProcess},
	}
}

// drawFaults draws one or two faults of different families, the slow one last. The second starts during
// the first and outlasts it by seconds, because it may have no effect until the first is healed.
func (d *draws) drawFaults(s randomSettings, broker string) []string {
	fitting := slices.DeleteFunc(candidatesOn(broker), func(c faultCandidate) bool { return !c.fits(s) })
	d.Shuffle(len(fitting), func(i, k int) { fitting[i], fitting[k] = fitting[k], fitting[i] })
	n := 1 + d.IntN(len(windows))
	var drawn []faultCandidate
	for _, c := range fitting {
		familyDrawn := slices.ContainsFunc(drawn, func(o faultCandidate) bool { return o.family == c.family })
		if !familyDrawn && len(drawn) < n {
			drawn = append(drawn, c)
		}
	}
	if len(drawn) == 2 && drawn[0].slow && !drawn[1].slow {
		slices.Reverse(drawn)
	}
	var all []string
	for i, c := range drawn {
		from := windows[i].from + d.Float64()/4 // up to 0.25 s of jitter
		all = append(all, fmt.Sprintf("%s, from: %.1fs, for: %.1fs", c.yaml, from, windows[i].length))
	}
	return all
}

// windows are the fault windows, in seconds. Injecting and healing a fault may each take two
// seconds, so the second window outlasts the first by more than that.
var windows = []struct{ from, length float64 }{{0.5, 2.5}, {2.2, 4.5}}
