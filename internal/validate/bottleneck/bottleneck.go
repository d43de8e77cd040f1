// Package bottleneck identifies what limited a run, from its stages and utilizations. It is a pure
// function of a result and a profile.
//
// A resource is the bottleneck if it is saturated and messages wait for it. Messages wait on one of
// three paths: before the queue, after it, or in a retry delay. Each path has a table of rules,
// with the innermost resource first, because saturation propagates outwards: a row lock fills the
// pool, the pool the handlers, and the handlers the prefetch.
//
// Rules compare shares with three thresholds: significant (20 %), dominant (50 %) and saturated (80 %). Times are in
// seconds. An unknown value is NaN, for which every comparison is false. Terms:
//   - The stages divide a message's mean time. Admission is the wait for the rate limit, adaptive limit or breaker.
//   - r.sessions has mean numbers of database sessions. A busy one is in a statement or a transaction.
//   - r.split divides a service's time per attempt into locks, statements, an idle transaction, and work outside the
//     database. It also has the time of the fastest message, and the mean numbers of messages that the service holds
//     (unacked) and that are in its handlers (working is an estimate, and provenWorking a lower bound).
//   - A finding with several names lists candidates. To suspect a resource is to add it to them.
//   - Advice is sized for the target rate, which is the offered rate with headroom.
//
// Invariants: a bottleneck is named only if exactly one resource fits and nothing casts doubt on
// it, otherwise the result is "unclear" with a reason; the advice in Set is valid for the profile, and changes it;
// advice for a user's service never names a key of the built-in workers, and never adds prefetch or
// instances against a limit that they share, nor instances against a cap of the broker.
package bottleneck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

const (
	// saturated is the utilization at which a resource counts as a limit. With one server, the wait
	// is then four times the service time (M/M/1: ρ/(1-ρ)).
	saturated = 0.8
	// targetUtilization is what advice sizes a resource for. It is below saturated, so that the
	// advised run has another bottleneck or none.
	targetUtilization = 0.7
	// dominant is the share of a time at which one cause is taken to explain it.
	dominant = 0.5
	// significant is the share of a time, or of the attempts, at which a second cause cannot be
	// ignored.
	significant = 0.2
	// minWait is the mean wait, in seconds, below which no bottleneck is named. Polls, timers and
	// the scheduler alone cause shorter waits.
	minWait = 0.1
)

// finding is the result of a rule.
type finding struct {
	names    []string // every bottleneck that fits
	unsure   bool     // report "unclear" even if names has a single entry
	evidence string
	advice   advice
	queue    string // the one of several queues whose messages waited; "" if all did
	// causedByProfile is set if the limit follows from the profile's own delays and limits, so a CPU
	// shortage cannot have caused it.
	causedByProfile bool
	fastestWasSlow  bool // even the fastest message of a service was slow, which a CPU shortage does not explain either
	shared          bool // all instances of a service may share the limit, so the advice must not add capacity
	isChosen        bool // the limit is a rate limit, which the user has set on purpose
	coversCPU       bool // the finding also explains the CPU time of a service
}

// rule tests for one bottleneck. It returns nil if that bottleneck does not fit the run. R is the
// kind of run that the rule needs: *run, *workerRun or *serviceRun.
type rule[R any] func(R) *finding

// Find returns what limited a run of the profile. It never returns nil. res.Findings must already
// contain the run's warnings, because some of them, such as a CPU shortage, affect the answer.
func Find(res *result.Result, p *profile.Profile) *result.Bottleneck {
	if res.Stages == nil || res.Utilization == nil {
		return unclearBottleneck("The result has no stages, so it is unknown where messages waited.", "Run the profile again.")
	}
	if res.Rates.Offered == nil || res.Rates.Confirmed == nil {
		return unclearBottleneck("The run ended before its load was measured.", "")
	}
	measured := newRun(res, p)
	b := measured.find()
	b.Batches = measured.batchesSentence()
	b.Evidence = joinSentences(b.Evidence, b.Batches)
	return b
}

func (r *run) find() *result.Bottleneck {
	found, unexplained := r.applyRules()
	switch {
	case len(found) > 0:
		return r.toBottleneck(mergeFindings(found), unexplained)
	case unexplained != "" || r.behind:
		return r.toBottleneck(r.unexplained(), "")
	default:
		return &result.Bottleneck{Name: result.BottleneckNone, Evidence: r.keptUpEvidence(), Set: []string{}, Candidates: []string{}, Faults: []string{}}
	}
}

// unexplained returns the finding for waits that no rule fits.
func (r *run) unexplained() *finding {
	if q := r.sufferingQueue(); q != nil && q.consumersMatter(max(r.wait.publish, r.wait.retry)) {
		return q.unexplained()
	}
	return &finding{unsure: true, evidence: r.nothingSaturatedEvidence()}
}

func unclearBottleneck(evidence, advice string) *result.Bottleneck {
	return &result.Bottleneck{Name: result.BottleneckUnclear, Evidence: evidence, Advice: advice, Set: []string{}, Candidates: []string{}, Faults: []string{}}
}

// applyRules applies the rules of each path on which messages waited. unexplained names a path that no rule fits
// although it must have a limit: it has the main wait, or the load is a closed loop, which always saturates something.
func (r *run) applyRules() (found []*finding, unexplained string) {
	if f := cmp.Or(heldTooLong(r), quota(r), callsTimeOut(r), metastableRetries(r), brokerTimer(r)); f != nil { // work is repeated, so the stages are unreliable
		return []*finding{f}, ""
	}
	retryDelay := r.wait.retry
	if r.retriedShare < significant { // a few retries are normal, however long their delay
		retryDelay = 0
	}
	consumers := r
	explainConsumers := explainConsumeWait
	if q := r.sufferingQueue(); q != nil {
		consumers = q.run
		explainConsumers = func(*run) *finding { return q.explain() }
	}
	longest := max(r.wait.publish, consumers.wait.consume, retryDelay)
	consumersMatter := consumers.consumersMatter(longest)
	// A closed-loop load publishes as fast as it can, so if the consumers keep up, its limit is
	// before the queue.
	publisherSetsPace := r.profile.Load.Closed() && !consumersMatter
	for _, path := range []struct {
		name    string
		wait    float64
		applies bool
		explain rule[*run]
	}{
		{"before the queue", r.wait.publish, r.waitMatters(r.wait.publish, longest, r.behind) || publisherSetsPace, explainPublishWait},
		{"for the consumers", consumers.wait.consume, consumersMatter, explainConsumers},
		{"in retry delays", retryDelay, r.waitMatters(retryDelay, longest, r.behind), retryDelays},
	} {
		if !path.applies {
			continue
		}
		isMainWait := path.wait == longest && path.wait >= r.work
		if f := path.explain(r); f != nil {
			found = append(found, f)
		} else if isMainWait || r.profile.Load.Closed() {
			unexplained = path.name
		}
	}
	return found, unexplained
}

// waitMatters reports whether the longest wait does not dwarf this one, and the run fell behind or the wait adds much to
// the processing time.
func (r *run) waitMatters(wait, longest float64, behind bool) bool {
	slowsRun := behind || wait >= significant*r.work
	return wait >= max(minWait, significant*longest) && slowsRun
}

func (r *run) consumersMatter(longestWait float64) bool {
	return r.waitMatters(r.wait.consume, longestWait, r.backlogged) // unlike behind, backlogged excludes a late producer
}

func explainPublishWait(r *run) *finding {
	if r.profile.SendsRequests() {
		return slowProducer(r)
	}
	return firstFinding(r, publisherRules)
}

func explainConsumeWait(r *run) *finding {
	switch {
	case math.IsNaN(r.finishedRate): // every rule rests on that rate
		return &finding{unsure: true, evidence: "Messages wait for the consumers, whose rate was not observed.", advice: advice{text: r.askForDone()}}
	case r.profile.Service.Configured():
		return firstFinding(newServiceRun(r), serviceRules)
	default:
		return r.orWhileWaiting(func(r *run) *finding { return firstFinding(newWorkerRun(r), workerRules) })
	}
}

func firstFinding[R any](r R, rules []rule[R]) *finding {
	for _, apply := range rules {
		if f := apply(r); f != nil {
			return f
		}
	}
	return nil
}

// mergeFindings combines the findings of several paths, dropping those that only repeat earlier names.
func mergeFindings(found []*finding) *finding {
	merged := *found[0]
	for _, f := range found[1:] {
		added := slices.DeleteFunc(slices.Clone(f.names), func(name string) bool { return slices.Contains(merged.names, name) })
		if onlyRepeatsNames := len(f.names) > 0 && len(added) == 0; onlyRepeatsNames {
			continue
		}
		merged.names = slices.Concat(merged.names, added)
		merged.unsure = true
		merged.isChosen = false
		merged.queue = cmp.Or(merged.queue, f.queue)
		merged.causedByProfile = merged.causedByProfile && f.causedByProfile
		merged.fastestWasSlow = false // it rules out a CPU shortage only for the consumers' path
		merged.evidence = joinSentences(merged.evidence, f.evidence)
		merged.advice = advice{joinSentences(merged.advice.text, f.advice.text), slices.Concat(merged.advice.set, f.advice.set)}
	}
	return &merged
}

// toBottleneck checks a finding against the reasons to doubt it, and builds the result.
func (r *run) toBottleneck(f *finding, unexplained string) *result.Bottleneck {
	b := r.weigh(f, unexplained)
	if f.queue != "" {
		b.Queue = f.queue
		b.Evidence = "Queue " + f.queue + ": " + b.Evidence
	}
	return b
}

func (r *run) weigh(f *finding, unexplained string) *result.Bottleneck {
	doubts := r.doubtsAbout(f)
	if kinds := r.distortingFaults(f); len(kinds) > 0 {
		return r.unclearByFaults(kinds, f, doubts)
	}
	if unexplained != "" {
		doubts = append(doubts, "Messages waited even longer "+unexplained+", where nothing is saturated on average.")
	}
	advised := f.advice
	if f.isChosen && r.meetsItsAim() {
		advised = advice{}
	}
	set := r.validChanges(advised.set)
	b := &result.Bottleneck{Advice: advised.textWithSettings(r.profile, set), Set: set, Candidates: []string{}, Faults: []string{}}
	if len(f.names) == 1 && !f.unsure && len(doubts) == 0 {
		b.Name = f.names[0]
		b.Evidence = joinSentences(append([]string{f.evidence}, r.caveatsFor(b)...)...)
		return b
	}
	b.Name = result.BottleneckUnclear
	b.Candidates = append(b.Candidates, f.names...)
	b.Evidence = joinSentences(append([]string{candidatesSentence(f.names), f.evidence}, doubts...)...)
	return b
}

// meetsItsAim reports whether the run kept up and passed, and the profile gives a reason for a rate limit: a quota, a
// backlog to pace, or thresholds. Without one, the run may belong to a search, whose objectives are not in the profile.
func (r *run) meetsItsAim() bool {
	thresholds := result.Evaluate(r.profile.ParsedThresholds(), r.result)
	hasAim := r.profile.Workers.Service.Quota > 0 || r.profile.Load.TotalBacklog() > 0 || len(thresholds) > 0
	hasMissed := slices.ContainsFunc(thresholds, result.ThresholdOutcome.IsMissed)
	hasPassed := !hasMissed && !r.behind && r.result.ValidEverParked() == 0
	return hasAim && hasPassed
}

// unclearByFaults builds the result of a run whose measurements include faults. It gives no settings,
// which would rest on the distorted data. If the system recovered, the faults are the whole
// explanation.
func (r *run) unclearByFaults(kinds []string, f *finding, doubts []string) *result.Bottleneck {
	faults := "the injected " + strings.Join(kinds, " and ")
	b := unclearBottleneck("The waits follow from "+faults+".", "Run without faults to find the limit.")
	b.Faults = kinds
	b.Candidates = append(b.Candidates, f.names...)
	if r.behind || r.result.RetryStorm.Outcome != result.StormRecovered {
		b.Evidence = joinSentences(append([]string{"The waits include those of " + faults + ".", candidatesSentence(f.names), f.evidence}, doubts...)...)
	}
	return b
}

func candidatesSentence(names []string) string {
	switch len(names) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("The bottleneck may be %s.", names[0])
	default:
		return fmt.Sprintf("Candidates: %s.", strings.Join(names, ", "))
	}
}

func asSentence(clause string) string {
	if clause == "" {
		return ""
	}
	return strings.ToUpper(clause[:1]) + clause[1:] + "."
}

func joinSentences(all ...string) string { return result.Joined(" ", all...) }
