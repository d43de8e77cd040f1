package result

import (
	"strings"
	"testing"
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

func TestMeasures_stormSizeOfStoredResult(t *testing.T) {
	t.Parallel()
	for storm, want := range map[string]string{
		`{"peak_returns_per_second": 813}`:                         "813 returns/s", // of an earlier release
		`{"peak_returns_per_second": null}`:                        NotMeasured,
		`{"peak_returns_per_second": 813, "size_per_second": 900}`: "900 returns/s",
		`{"peak_returns_per_second": 0, "size_per_second": null}`:  NotMeasured,
	} {
		r, err := decode(strings.NewReader(`{"schema": "`+Schema+`", "retry_storm": `+storm+`}`), noChecks)
		if err != nil {
			t.Fatal(err)
		}
		if got := Measures()[2].Text(r); got != want {
			t.Errorf("%s: %s, want %s", storm, got, want)
		}
	}
}

func TestStormSizePath(t *testing.T) {
	t.Parallel()
	current := &Result{RetryStorm: Storm{SizePerSecond: Number(375), SmoothedPerSecond: Number(44.6)}}
	earlier := &Result{RetryStorm: Storm{SizePerSecond: Number(500)}}
	for name, row := range map[string]struct {
		runs []*Result
		want string
	}{
		"alone":                        {[]*Result{current}, "44.6 returns/s"},
		"beside an earlier release":    {[]*Result{current, earlier}, "375 returns/s"},
		"beside a run without a storm": {[]*Result{current, {}}, "44.6 returns/s"},
	} {
		if got := MeasuresOf(row.runs...)[2].Text(current); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}
