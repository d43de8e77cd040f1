package stored_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/stored"
	"spillway/internal/testutil/must"
)

func TestRead_findsTheBatchesInTheEvidenceOfARelease(t *testing.T) {
	t.Parallel()
	b := must.Get(stored.Read("../../cli/testdata/releases/5b187662/batches"))(t).Bottleneck
	if !strings.HasPrefix(b.Batches, "Batches have a mean of ") || !strings.HasSuffix(b.Evidence, ". "+b.Batches) {
		t.Errorf("the batches are %q, and the evidence is %q", b.Batches, b.Evidence)
	}
}
