package process

import (
	"testing"
	"time"
)

func TestBackoff_startsAgainAfterAStablePeriod(t *testing.T) {
	t.Parallel()
	if got := backoffAfter(time.Second, maxBackoff); got != maxBackoff {
		t.Errorf("in a crash loop: %s", got)
	}
	if got := backoffAfter(5*time.Minute, maxBackoff); got != minBackoff {
		t.Errorf("after five minutes: %s", got)
	}
}
