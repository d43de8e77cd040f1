package rundoc

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// faultsPerTable is the number of columns of faults that fit a terminal.
const faultsPerTable = 3

// addWorstFaults describes the two worst faults, and says how to measure a recovery.
func addWorstFaults(s *document.Section, r *result.Result) {
	switch faults := result.FaultsWorstFirst(r); len(faults) {
	case 0:
		return
	case 1:
		s.Note(document.Essential, "Fault", faultText(r, &faults[0]))
	default:
		s.Note(document.Essential, "Fault", "(worst of "+format.Count(len(faults))+") "+faultText(r, &faults[0]))
		s.Note(document.Useful, "Fault", "(next) "+faultText(r, &faults[1]))
	}
	s.Note(document.Essential, "Recovery", describe.Recovery(r))
}

func faultText(r *result.Result, f *result.Fault) string {
	return result.Joined("; ", f.Name()+" for "+faultLengthText(r, f), outcomeText(r, f.Storm))
}

// outcomeText says whether the system recovered from a fault. It is "" for nil.
func outcomeText(r *result.Result, storm *result.Storm) string {
	switch {
	case storm == nil:
		return ""
	case storm.Outcome == result.StormStable:
		return "message ages stayed within bounds"
	case storm.Outcome == result.StormMetastable:
		return "did not recover (metastable)"
	case storm.RecoverySeconds != nil:
		return "recovered in " + result.DurationText(*storm.RecoverySeconds) + result.InProduction(result.ProductionRecovery(r, storm))
	case storm.LoadEndedFirst():
		return unknownRecoveryText(r, storm)
	default:
		return "no recovery was seen"
	}
}

// addStorms has the figures and the evidence of each fault. Without faults, it has those of the run's retries, if it had any.
func addStorms(s *document.Section, r *result.Result) {
	if hasRetries := result.OrZero(r.RetryStorm.DebtMax) > 0 || amplificationText(r) != ""; hasRetries && len(r.Faults) == 0 {
		s.Add(stormFacts(&r.RetryStorm).table("", "without a fault"))
	}

	for faults := range slices.Chunk(r.Faults, faultsPerTable) {
		head := []string{""}
		var columns []facts
		for _, f := range faults {
			var when facts
			when.add("when", result.DurationText(f.StartSeconds)+" to "+result.DurationText(f.EndSeconds))
			head = append(head, f.Name())
			columns = append(columns, append(when, stormFacts(cmp.Or(f.Storm, &result.Storm{Outcome: "no retries"}))...))
		}

		s.Add(tableOfColumns(head, columns...))
		for _, f := range faults {
			s.Note(document.Detail, f.Name(), evidenceText(f.Evidence))
		}
	}
}

func stormFacts(storm *result.Storm) (f facts) {
	recovery := ifKnown(storm.RecoverySeconds, result.DurationText)
	if storm.LoadEndedFirst() {
		recovery = "more than " + result.DurationText(*storm.RecoveryAtLeastSeconds)
	}

	f.addDefined("outcome", "stable", storm.Outcome)
	f.addDefined("recovery", "recovery_seconds", recovery)
	f.addDefined("deliveries per message", "Amplification and retry storms", ifKnown(storm.Amplification, result.NumberText))
	f.addDefined("arrivals/s before", "baseline_per_second", ifKnown(storm.BaselinePerSecond, result.NumberText))
	peak := cmp.Or(storm.SmoothedPerSecond, storm.PeakReturnsPerSecond, storm.SizePerSecond)
	f.addDefined("retry storm size, returns/s", "smoothed_per_second", ifKnown(peak, result.NumberText))
	f.addDefined("peak / mean retry rate", "synchronisation", ifKnown(storm.Synchronisation, result.NumberText))
	f.addDefined("peak in retry tiers", "debt_max", ifKnown(storm.DebtMax, result.NumberText))
	f.addDefined("messages above capacity", "area_messages", ifKnown(storm.AreaMessages, result.NumberText))
	return f
}

func evidenceText(values result.Evidence) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		parts = append(parts, result.EvidenceLabel(name)+" "+result.ValueText(string(name), values[name]))
	}
	return cmp.Or(strings.Join(parts, ", "), "no observed effect")
}

// faultLengthText returns the length of a fault, with its production time in a shortened run.
func faultLengthText(r *result.Result, f *result.Fault) string {
	length := f.EndSeconds - f.StartSeconds
	if length >= result.AgeSampleSeconds {
		return describe.Timer(r, length)
	}
	return result.DurationText(length)
}

// unknownRecoveryText says what is known of a recovery that outlasted the load.
func unknownRecoveryText(r *result.Result, s *result.Storm) string {
	text := "not recovered when the load ended " + result.DurationText(*s.RecoveryAtLeastSeconds) + " later"
	if *s.RecoveryAtLeastSeconds < result.AgeSampleSeconds {
		text = "recovery is unknown, since the load ended with the fault"
	}
	if result.OrZero(r.Messages.GivenUp) > 0 {
		return text + "; the messages that were given up stay for ever"
	}
	if estimate := s.RecoveryEstimateSeconds; estimate != nil {
		return text + "; estimated under load: " + result.DurationText(*estimate) + result.InProduction(result.ScaledRecovery(r, *estimate))
	}
	return text + "; there is no estimate, since no drain under load was recorded"
}
