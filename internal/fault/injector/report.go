package injector

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/storm"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Report implements lifecycle.Part. It writes each fault and the worst retry storm into the result, and
// records faults that tested nothing.
func (r *Runner) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	res.Faults, res.RetryStorm = r.faultsAndWorstStorm(facts, res)
	r.reportAftermath(facts, res)
	r.findIneffective(facts, f)
	noteKafka(r.Profile, f)
	if res.RetryStorm.Outcome == string(storm.Metastable) {
		f.Warn(result.CodeMetastable, "throughput did not recover after the fault for as long as the load lasted")
	}
}

// findIneffective has the evidence of the faults judged.
func (r *Runner) findIneffective(facts *lifecycle.Facts, f *validate.Findings) {
	var injected []validate.Fault
	for _, w := range r.timeline.Windows() {
		injected = append(injected, validate.Fault{
			Kind: w.Kind, Err: w.Err, HadEffect: w.HadEffect(), Truncated: w.Truncated, Counters: evidenceText(w.Evidence),
			Unobserved: slices.ContainsFunc(w.Evidence, fromHandlers) && r.Observed().Lacks(result.SeeEffects),
		})
	}
	planned := len(r.Profile.Faults)
	if facts.Interrupted || facts.OutOfTime {
		planned = 0
	}
	f.Faults(injected, r.timeline.TooLate(), planned)
}

// evidenceText returns the evidence as " (name value, ...)", or "" if there is none.
func evidenceText(evidence []fault.Evidence) string {
	if len(evidence) == 0 {
		return ""
	}
	pairs := make([]string, len(evidence))
	for i, e := range evidence {
		pairs[i] = fmt.Sprintf("%s %.4g", e.Name, e.Value)
	}
	return " (" + strings.Join(pairs, ", ") + ")"
}

// faultsAndWorstStorm returns the result of each fault, with its retry storm, and the worst of these
// storms; see compareStorms. The worst storm's amplification and size cover the whole run, and are set even without faults.
func (r *Runner) faultsAndWorstStorm(facts *lifecycle.Facts, res *result.Result) ([]result.Fault, result.Storm) {
	amplification := r.amplification()
	observed := r.Observed()
	worst := result.Storm{Amplification: amplification}
	faults := []result.Fault{}
	var disruptions []int // indexes in faults
	var spans []storm.Window
	for i, w := range r.timeline.Windows() {
		faults = append(faults, faultResult(w))
		if !w.IsStanding {
			disruptions = append(disruptions, i)
			spans = append(spans, r.stormWindow(w, facts, res))
		}
	}
	for i, measured := range r.analyseStorms(facts, spans) {
		s := stormOf(measured, observed)
		s.Amplification = amplification
		s.SizePerSecond = s.PeakReturnsPerSecond
		faults[disruptions[i]].Storm = &s
		if i == 0 || compareStorms(&s, &worst) > 0 {
			worst = s
		}
	}
	if len(disruptions) == 0 && !observed.Lacks(result.SeeMessages) {
		worst.DebtMax = result.Number(float64(r.maxRetryDebt))
	}
	worst.SizePerSecond = nil
	worst.SmoothedPerSecond = nil
	if r.meter != nil && !observed.Lacks(result.SeeDeliveries) {
		peak := r.meter.Peak()
		worst.SizePerSecond = result.Number(peak.Unsmoothed)
		worst.SmoothedPerSecond = result.Number(peak.Smoothed)
	}
	return faults, worst
}

func (r *Runner) stormWindow(w fault.Window, facts *lifecycle.Facts, res *result.Result) storm.Window {
	span := storm.Window{
		Start:     w.Start,
		End:       w.End,
		LoadStart: lifecycle.LeadTime,
		LoadEnd:   facts.OfferedUntil,
		RunEnd:    drainEnd(facts, res),
		Drained:   facts.Drained,
		MaxRate:   r.Profile.MaxAttemptRate(),
	}
	if r.Profile.Load.BacklogOnly() { // nothing arrives, so the drain is like the load
		span.LoadEnd = span.RunEnd
	}
	return span
}

// compareStorms orders storms from mild to severe. One without a recovery is worse than any with one,
// so that a threshold on the run's recovery cannot pass while a fault has none. Then the larger area
// is worse (see storm.Storm), and then the longer recovery.
func compareStorms(a, b *result.Storm) int {
	return cmp.Or(
		cmp.Compare(severityOf(a), severityOf(b)),
		cmp.Compare(result.OrZero(a.RecoveryAtLeastSeconds), result.OrZero(b.RecoveryAtLeastSeconds)),
		cmp.Compare(result.OrZero(a.AreaMessages), result.OrZero(b.AreaMessages)),
		cmp.Compare(result.OrZero(a.RecoverySeconds), result.OrZero(b.RecoverySeconds)),
	)
}

func severityOf(s *result.Storm) int {
	return slices.Index([]string{result.StormUndecided, result.StormMetastable}, s.Outcome)
}

// analyseStorms measures the storm of each window. For a user's service it takes the age of the oldest
// message from o.History. That age also falls when messages are lost, so a run with losses never
// counts as recovered.
func (r *Runner) analyseStorms(facts *lifecycle.Facts, windows []storm.Window) []storm.Storm {
	series := r.storm.Series()
	if facts.History == nil {
		return storm.AnalyseAll(series, windows)
	}
	for i, s := range series.Samples {
		series.Samples[i].Age = facts.History.Age(s.At)
	}
	all := storm.AnalyseAll(series, windows)
	for i := range all {
		if facts.Account.Lost > 0 && all[i].Outcome != storm.Stable && all[i].Outcome != storm.Metastable {
			all[i].Outcome = storm.Undecided
			all[i].LoadEndedFirst = false // more load would not bring the messages back
		}
	}
	return all
}

func stormOf(s storm.Storm, observed result.Observed) result.Storm {
	if observed.Lacks(result.SeeMessages) {
		return result.Storm{}
	}
	out := result.Storm{BaselinePerSecond: result.Number(s.BaselinePerSecond), DebtMax: result.Number(float64(s.DebtMax)), Outcome: string(s.Outcome)}
	if !observed.Lacks(result.SeeDeliveries) {
		out.PeakReturnsPerSecond = result.Number(s.PeakReturnsPerSecond)
		out.Synchronisation = result.Number(s.Synchronisation)
		out.AreaMessages = result.Number(s.AreaMessages)
		out.SmoothedPerSecond = result.Number(s.SmoothedPerSecond)
	}
	if s.HasRecovered() {
		out.RecoverySeconds = result.Seconds(s.Recovery)
	}
	if s.LoadEndedFirst {
		out.RecoveryAtLeastSeconds = result.Seconds(s.UnderLoad)
	}
	if s.LoadEndedFirst && s.Estimate > 0 {
		out.RecoveryEstimateSeconds = result.Seconds(s.Estimate)
	}
	return out
}

// drainEnd returns when the drain ended, or when the load did if there was no drain.
func drainEnd(facts *lifecycle.Facts, res *result.Result) time.Duration {
	for _, p := range res.Phases {
		if p.Name == lifecycle.PhaseDrain {
			return time.Duration(p.EndSeconds * float64(time.Second))
		}
	}
	return facts.OfferedUntil
}

// amplification returns the deliveries per distinct delivered message, or nil if there were none or
// they are unknown.
func (r *Runner) amplification() *float64 {
	c := r.Messages.Counts()
	if c.Distinct == 0 || r.Observed().Lacks(result.SeeDeliveries) {
		return nil
	}
	return result.Number(float64(c.Delivered) / float64(c.Distinct))
}

func faultResult(w fault.Window) result.Fault {
	out := result.Fault{
		Kind: w.Kind, Class: w.Class, Workers: w.Workers, StartSeconds: w.Start.Seconds(), EndSeconds: w.End.Seconds(), Evidence: result.Evidence{},
	}
	if h, isHeld := w.Fault.(*fault.HeldFault); isHeld && h.Unmet != nil {
		out.NotMet = h.Unmet()
	}
	for _, m := range w.Evidence {
		out.Evidence[m.Name] = m.Value
	}
	return out
}
