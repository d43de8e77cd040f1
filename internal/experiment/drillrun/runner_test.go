package drillrun

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckLanesFit(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		lanes, cpus int
		memory      int64
		want        string
	}{
		{4, 2, 4 << 30, "<nil>"},
		{3, 2, 0, "<nil>"},
		{3, 1, 8 << 30, "on 1 CPU would starve each other; use --parallel 2"},
		{8, 2, 6 << 30, "on 2 CPUs would starve each other; use --parallel 4"},
		{8, 2, 5 << 29, "2.5 GiB are available; use --parallel 2"},
		{2, 2, 1 << 29, "0.5 GiB are available; use --parallel 1"},
	} {
		if got := fmt.Sprint(checkLanesFit(row.lanes, row.cpus, row.memory)); !strings.HasSuffix(got, row.want) {
			t.Errorf("%+v: got %s", row, got)
		}
	}
}
