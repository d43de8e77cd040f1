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
