package upgrade_test

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestRead_findsTheBatchesInTheEvidenceOfARelease(t *testing.T) {
	t.Parallel()
	b := must.Get(upgrade.ReadResult("../cli/testdata/releases/5b187662/batches"))(t).Bottleneck
	if !strings.HasPrefix(b.Batches, "Batches have a mean of ") || !strings.HasSuffix(b.Evidence, ". "+b.Batches) {
		t.Errorf("the batches are %q, and the evidence is %q", b.Batches, b.Evidence)
	}
}
