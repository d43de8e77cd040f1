package result

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestMeasures_haveValidPaths(t *testing.T) {
	t.Parallel()
	for _, m := range Measures() {
		if err := CheckPath(m.Path); err != nil {
			t.Error(err)
		}
		if got := m.Text(&Result{}); got != NotMeasured {
			t.Errorf("%s of an empty result = %q, want %q", m.Name, got, NotMeasured)
		}
	}
}

func TestFooter_fitsTerminal(t *testing.T) {
	t.Parallel()
	r := &Result{
		Verdict: Fail, Dir: "results/run", Files: []string{FileReport},
		Findings:   []Finding{{Severity: Error, Code: "x", Message: "the reason " + strings.Repeat("is long ", 500) + strings.Repeat("ü", 200)}},
		OldestAge:  OldestAges{Unsettled: &Age{Max: 26.4}},
		Latency:    Latencies{Confirm: &Latency{P99: 0.31}},
		RetryStorm: Storm{SizePerSecond: Number(813)},
	}
	var out strings.Builder
	if err := Summary(&out, r); err != nil {
		t.Fatal(err)
	}
	_, footer, _ := strings.Cut(out.String(), "\nVerdict: ")
	lines := strings.Split(footer, "\n")
	if len(lines) > 16 {
		t.Errorf("footer has %d lines, want at most 16", len(lines))
	}
	for _, line := range lines {
		if utf8.RuneCountInString(line) > 80 {
			t.Errorf("line is wider than 80 columns: %q", line)
		}
	}
	const end = `…

  Oldest-message age  26.4 s (maximum)
  Confirm latency     310 ms (p99)
  Retry storm size    813 returns/s (peak)
  Inbox throughput    not measured

Report: results/run/report.html
`
	if !strings.HasPrefix(footer, "FAIL\n  the reason is long") || !strings.HasSuffix(footer, end) {
		t.Errorf("footer:\n%s", footer)
	}
}

func TestMeasures_stormSizeOfStoredResult(t *testing.T) {
	t.Parallel()
	for storm, want := range map[string]string{
		`{"peak_returns_per_second": 813}`:                         "813 returns/s", // of an earlier release
		`{"peak_returns_per_second": null}`:                        NotMeasured,
		`{"peak_returns_per_second": 813, "size_per_second": 900}`: "900 returns/s",
		`{"peak_returns_per_second": 0, "size_per_second": null}`:  NotMeasured,
	} {
		r, err := decode(strings.NewReader(`{"schema": "` + Schema + `", "retry_storm": ` + storm + `}`))
		if err != nil {
			t.Fatal(err)
		}
		if got := Measures()[2].Text(r); got != want {
			t.Errorf("%s: %s, want %s", storm, got, want)
		}
	}
}
