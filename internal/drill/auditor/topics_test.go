package auditor

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestWithRetry(t *testing.T) {
	t.Parallel()
	asked := 0
	ask := func() (int, error) {
		asked++
		if asked < 3 {
			return 0, kerr.CoordinatorNotAvailable
		}
		return 7, kerr.GroupIDNotFound // a valid response, so not retried
	}
	if got, err := withRetry(t.Context(), ask); got != 7 || asked != 3 || !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("asked %d times, %d, %v", asked, got, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	asked = 0
	if _, err := withRetry(ended, ask); asked != 1 || !errors.Is(err, kerr.CoordinatorNotAvailable) {
		t.Errorf("without time, asked %d times, %v", asked, err)
	}
}
