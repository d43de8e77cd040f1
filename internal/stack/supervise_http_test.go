package stack

import (
	"errors"
	"testing"
)

// Choose reports why each source is unusable, so one error can wrap several sentinels.
func TestWireError_keepsEverySentinel(t *testing.T) {
	t.Parallel()
	sent := errors.Join(ErrNoServers, ErrNoCluster)
	got := fromWire(toWire(sent))
	if got.Error() != sent.Error() || !errors.Is(got, ErrNoServers) || !errors.Is(got, ErrNoCluster) || errors.Is(got, ErrNoRoot) {
		t.Errorf("%q arrived as %#v", sent, got)
	}
}
