//go:build all

package e2e

import (
	"slices"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/testutil/programtest"
)

func TestWholeDrillSuite(t *testing.T) {
	programtest.Study(t, "frameworks")
	t.Parallel()
	outcomes, _ := drillExample(t, takeStack(t).env(), 0, []change{asShipped})
	for _, o := range outcomes {
		if o.Status != drill.Pass && !slices.Contains([]string{"reordering", "lost-response", "dependency-outage"}, o.Name) { // these do not apply
			t.Errorf("%s: %s: %s", o.Name, o.Status, o.Line())
		}
	}
}
