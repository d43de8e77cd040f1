package injector

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

func TestOrderFaults(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		order, threshold string
		ends, want       []float64
		severity         result.Severity // of the finding; "" for none
	}{
		"listed in order of time":     {profile.FaultOrderProfile, "faults.0.end_seconds<5", []float64{1, 2}, []float64{1, 2}, ""},
		"listed in another order":     {profile.FaultOrderProfile, "messages.lost==0", []float64{2, 1}, []float64{2, 1}, result.Info},
		"a threshold depends on that": {profile.FaultOrderProfile, "faults.0.end_seconds<5", []float64{2, 1}, []float64{2, 1}, result.Warning},
		"numbered by their end":       {profile.FaultOrderEnd, "faults.0.end_seconds<5", []float64{2, 1}, []float64{1, 2}, ""},
	} {
		faults := []result.Fault{{EndSeconds: tt.ends[0]}, {EndSeconds: tt.ends[1]}}
		var findings validate.Findings
		orderFaults(&profile.Profile{FaultOrder: tt.order, Thresholds: []string{tt.threshold}}, faults, &findings)
		var severity result.Severity
		for _, f := range findings.All() {
			if strings.Contains(f.Message(), "fault_order: end") {
				severity = f.Severity
			}
		}
		if got := []float64{faults[0].EndSeconds, faults[1].EndSeconds}; !slices.Equal(got, tt.want) || severity != tt.severity {
			t.Errorf("%s: ends %v and finding %q, want %v and %q", name, got, severity, tt.want, tt.severity)
		}
	}
}
