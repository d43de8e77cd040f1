package template_test

import (
	"runtime"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/loadgen/template"
)

func TestParseCostIsLinear(t *testing.T) { //nolint:paralleltest // it measures the allocations of the process
	allocated := func(n int) uint64 {
		text := strings.Repeat(`{{"a"}}x`, n)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		must.Get(template.Parse("body", text, template.JSON))(t)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if small, large := allocated(2_000), allocated(20_000); large > 20*small {
		t.Errorf("ten times the text takes %d bytes in place of %d", large, small)
	}
}
