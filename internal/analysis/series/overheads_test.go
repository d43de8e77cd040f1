package series

import (
	"testing"
	"time"
)

func TestOverheads_dampedFollowsTheMedianInSmallSteps(t *testing.T) {
	t.Parallel()
	var overheads Overheads
	before := DefaultOverhead
	for _, seconds := range []int{120, 12, 15, 200, 15, 15} {
		overheads.Add(0, time.Duration(seconds)*time.Second)
		now := overheads.Damped(DefaultOverhead)
		if now > before*3/2 || now < before*2/3 {
			t.Errorf("after %v it jumps from %v to %v", overheads, before, now)
		}
		before = now
	}
	if before != 15*time.Second {
		t.Errorf("it ends at %v, want the median", before)
	}
}
