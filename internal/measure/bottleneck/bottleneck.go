// Package bottleneck names what limited a run, from its stages and utilizations. It is pure: it reads a result and a profile.
//
// A resource is the bottleneck if messages wait in front of it and it is saturated. Messages wait on one of three paths: on the way to the
// queue, on the way from it, or in a retry delay. Each path has a table of rules, with the innermost resource first, since a saturated
// resource also fills all that hold a message while it waits: a row lock fills the pool, the pool the handlers, the handlers the prefetch.
//
// Invariants: a name is given only if exactly one resource fits and nothing casts doubt on it, else the answer is "unclear" and says why;
// advice in Set is valid for the profile; a user's service is never advised a key of the built-in workers.
package bottleneck

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

const (
	// saturated is the utilization from which a resource counts as a limit: one server then makes work wait four times as long as it
	// takes (M/M/1: ρ/(1-ρ)).
	saturated = 0.8
	// targetUtilization is what advice sizes a resource for. It is below saturated, so that the advised run has another bottleneck or none.
	targetUtilization = 0.7
	// most is the share of a time from which one cause explains it.
	most = 0.5
	// material is the share of a time, or of the attempts, from which a second cause cannot be ignored.
	material = 0.2
	// minWait is the mean wait, in seconds, below which nothing is named: polls, timers and the scheduler alone cause shorter ones.
	minWait = 0.1
)

// finding is what a rule says of a run.
type finding struct {
	names    []string // one, or all that fit
	unsure   bool     // even if there is one name
	evidence string
	advice   advice
	// byProfile says that the limit follows from the profile's own delays and limits, so a shortage of CPU cannot have caused it.
	byProfile bool
}

// rule returns nil if it does not apply.
type rule func(*run) *finding

// Find returns what limited a run of the profile. It never returns nil. It reads r.Findings, so the warnings must be there.
func Find(r *result.Result, p *profile.Profile) *result.Bottleneck {
	if r.Stages == nil || r.Utilization == nil {
		return unclear("The result has no stages, so it is unknown where messages waited.", "Run the profile again.")
	}
	if r.Rates.Offered == nil || r.Rates.Confirmed == nil {
		return unclear("The run ended before its load was measured.", "")
	}
	m := newRun(r, p)
	found, unexplained := m.findings()
	switch {
	case len(found) > 0:
		return m.answer(merge(found), unexplained)
	case unexplained != "" || m.behind:
		return m.answer(&finding{unsure: true, evidence: m.nothingSaturated()}, "")
	default:
		return &result.Bottleneck{Name: result.BottleneckNone, Evidence: m.calm(), Set: []string{}, Candidates: []string{}}
	}
}

func unclear(evidence, advice string) *result.Bottleneck {
	return &result.Bottleneck{Name: result.BottleneckUnclear, Evidence: evidence, Advice: advice, Set: []string{}, Candidates: []string{}}
}

// findings applies the rules of each path on which messages waited. unexplained is the path of the longest wait if no rule fits there.
func (m *run) findings() (found []*finding, unexplained string) {
	if f := metastable(m); f != nil { // few messages finish then, so the stages say little
		return []*finding{f}, ""
	}
	consumer := workerRules
	if m.p.Service.Given() {
		consumer = serviceRules
	}
	retryDelay := m.wait.retry
	if m.retried < material { // a few retries are part of a calm run, however long their delay
		retryDelay = 0
	}
	longest := max(m.wait.publish, m.wait.consume, retryDelay)
	waited := func(wait float64) bool {
		return wait >= max(minWait, material*longest) && (m.behind || wait >= material*m.work)
	}
	for _, path := range []struct {
		name  string
		wait  float64
		look  bool
		rules []rule
	}{
		// A closed load publishes as fast as it can, so if the consumers keep up, its limit is on the way to the queue.
		{"on the way to the queue", m.wait.publish, waited(m.wait.publish) || m.p.Load.Closed() && !waited(m.wait.consume), publisherRules},
		{"for the consumers", m.wait.consume, waited(m.wait.consume), consumer},
		{"in retry delays", retryDelay, waited(retryDelay), []rule{retryDelays}},
	} {
		if !path.look {
			continue
		}
		if f := first(m, path.rules); f != nil {
			found = append(found, f)
		} else if path.wait == longest && path.wait >= m.work || m.p.Load.Closed() {
			unexplained = path.name
		}
	}
	return found, unexplained
}

func first(m *run, rules []rule) *finding {
	for _, r := range rules {
		if f := r(m); f != nil {
			return f
		}
	}
	return nil
}

// merge joins the findings of several paths. One that adds no name is dropped.
func merge(found []*finding) *finding {
	all := *found[0]
	for _, f := range found[1:] {
		added := slices.DeleteFunc(slices.Clone(f.names), func(name string) bool { return slices.Contains(all.names, name) })
		if len(added) == 0 && len(f.names) > 0 {
			continue
		}
		all.names = slices.Concat(all.names, added)
		all.unsure, all.byProfile = true, all.byProfile && f.byProfile
		all.evidence = sentences(all.evidence, f.evidence)
		all.advice = advice{sentences(all.advice.text, f.advice.text), slices.Concat(all.advice.set, f.advice.set)}
	}
	return &all
}

// answer weighs a finding against all that casts doubt on it.
func (m *run) answer(f *finding, unexplained string) *result.Bottleneck {
	doubts := m.doubts(f)
	if unexplained != "" {
		doubts = append(doubts, "Messages waited even longer "+unexplained+", where nothing is saturated on average.")
	}
	if len(m.faultWindows(f)) > 0 { // it would be computed from the same mixed figures
		f.advice = advice{}
	}
	set := m.valid(f.advice.set)
	b := &result.Bottleneck{Advice: f.advice.sentence(set), Set: set, Candidates: []string{}}
	if len(f.names) == 1 && !f.unsure && len(doubts) == 0 {
		b.Name = f.names[0]
		b.Evidence = sentences(append([]string{f.evidence}, m.notes(b)...)...)
		return b
	}
	b.Name, b.Candidates = result.BottleneckUnclear, append(b.Candidates, f.names...)
	b.Evidence = sentences(append([]string{candidates(f.names), f.evidence}, doubts...)...)
	return b
}

func candidates(names []string) string {
	switch len(names) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("It may be %s.", names[0])
	default:
		return fmt.Sprintf("Candidates: %s.", strings.Join(names, ", "))
	}
}

func sentences(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), " ")
}
