package host

import (
	"testing"
)

func TestReadSchedStats_neverDecreases(t *testing.T) {
	t.Parallel()
	before := readSchedStats()
	after := readSchedStats()
	if !before.known {
		t.Skip("this kernel has no scheduler statistics: /proc/self/task/*/schedstat")
	}
	if !after.known || after.waited < before.waited || after.runs < before.runs {
		t.Errorf("waited %+v, then %+v", before, after)
	}
}
