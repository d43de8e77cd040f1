package terminal

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

// answerOnOneLine returns a run's answer without the line breaks of its fields.
func answerOnOneLine(r *result.Result) string {
	return strings.Join(strings.Fields(RunScreen(r).Text(0)), " ")
}

func TestAnswer_saysThatTheProducerFellBehind(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		verdict              result.Verdict
		code                 string // of an error
		who                  string
		applied              float64
		headline, throughput string
	}{
		"a pass":         {result.Pass, "", result.BehindProducer, 240, "accounted for, but the producer fell behind", "kept up with what the producer sent"},
		"an invalid run": {result.Invalid, result.CodeGeneratorLagged, result.BehindProducer, 240, "; the producer fell behind", "kept up with what the producer sent"},
		"a failed run":   {result.Fail, result.CodeExpectation, result.BehindProducer, 240, "; the producer fell behind", "kept up with what the producer sent"},
		"both":           {result.Pass, "", result.BehindBoth, 120, "but both the producer and the service fell behind", "finished 50 % of what the producer sent"},
	} {
		r := calmService(t)
		r.Verdict = tt.verdict
		r.Signals.FellBehind = tt.who
		r.Rates.Confirmed = new(240.0)
		r.Rates.Applied, r.Inbox.AppliedPerSecond = &tt.applied, &tt.applied
		r.Findings = []result.Finding{{Severity: result.Warning, Code: result.CodeFellBehind}}
		if tt.code != "" {
			r.Findings = append(r.Findings, result.Finding{Severity: result.Error, Code: tt.code, What: "something"})
		}
		for _, line := range []string{RunScreen(r).Headline, r.Sentence()} {
			if strings.Count(line, tt.headline) != 1 || strings.Count(line, "fell behind") != 1 {
				t.Errorf("%s: the first line is %q, want %q once", name, line, tt.headline)
			}
		}
		for _, want := range []string{"Load only 240 msg/s sent and confirmed, of the offered 400 msg/s", "msg/s; " + tt.throughput} {
			if got := answerOnOneLine(r); !strings.Contains(got, want) {
				t.Errorf("%s: want %q in %q", name, want, got)
			}
		}
	}
}

func TestAnswer_showsTheWorstFault(t *testing.T) {
	t.Parallel()
	r := calmService(t)
	for _, kind := range []string{"broker.restart", "broker.kill", "network.delay", "postgres.stop", "workers.kill"} {
		r.Faults = append(r.Faults, result.Fault{Kind: kind, EndSeconds: 5, Storm: &result.Storm{Outcome: result.StormUndecided}})
	}
	r.Faults[2].EndSeconds = 900
	r.Faults[2].Storm.Outcome = result.StormStable
	r.Faults[3].EndSeconds = 360
	if got, want := answerOnOneLine(r), "Fault (worst of 5) postgres.stop for"; !strings.Contains(got, want) {
		t.Errorf("without ages: want %q in %q", want, got)
	}
	r.Faults[3].OldestAgeSeconds = new(365.0)
	r.Faults[4].OldestAgeSeconds = new(400.0)
	if got, want := answerOnOneLine(r), "Fault (worst of 5) workers.kill for"; !strings.Contains(got, want) {
		t.Errorf("want %q in %q", want, got)
	}
}
