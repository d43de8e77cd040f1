package table

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/result"
)

// DrillEvidence summarises the evidence of the faults, followed by the message counts.
func DrillEvidence(o *drill.Result) string {
	var parts []string
	for name, value := range o.Evidence {
		parts = append(parts, result.EvidenceLabel(name)+" "+evidenceValue(string(name), value))
	}
	slices.Sort(parts)
	if m := o.Messages; m != nil {
		parts = append(parts, fmt.Sprintf("%d offered, %d applied, %d parked, %d duplicates absorbed",
			m.Offered, m.Applied, m.Parked, m.DuplicateDeliveries))
		if !slices.Contains(o.NotMeasured, "messages.lost") {
			parts = append(parts, fmt.Sprintf("%d lost", m.Lost))
		}
		if m.Lost > 0 && o.Status == drill.Pass {
			parts = append(parts, "which this drill expects")
		}
	}
	return strings.Join(parts, ", ") + result.NotChecked(o.Checks.Unchecked())
}

func evidenceValue(name string, value float64) string {
	if strings.HasSuffix(name, "_seconds") {
		return result.DurationText(value)
	}
	return drill.ValueText(value)
}

// EarlierAttempts describes the earlier attempts, one per line.
func EarlierAttempts(o *drill.Result) []string {
	all := make([]string, len(o.Earlier))
	for i, summary := range o.Earlier {
		all[i] = fmt.Sprintf("attempt %d %s", i+1, summary)
	}
	return all
}

// DrillNotes returns the lines that qualify the status of a drill.
func DrillNotes(o *drill.Result) []string { return append(EarlierAttempts(o), o.Notes...) }

// OneLine puts a server's text on one line, and removes terminal control characters.
func OneLine(text string) string { return result.Plain(strings.ReplaceAll(text, "\n", " ")) }
