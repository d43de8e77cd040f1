package result

import "testing"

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
		if got := Measures(row.runs...)[2].Text(current); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}
