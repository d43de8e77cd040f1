package delays_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/sut/delays"
	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// A delay of an hour outlasts every test, unless it is shortened to 36 ms.
const (
	hour  = 3_600_000
	scale = 0.00001
)

func TestShortener_givesUpOnAnUnansweredDeclare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := delays.New(scale, nil)
		s.Declaring("answered")()
		done := s.Declaring("unanswered")
		if missed := s.Evidence(true).Missed; missed != "" {
			t.Errorf("missed %q before the timeout", missed)
		}
		time.Sleep(time.Minute)
		s.Rejecting(t.Context()) // would block
		done()
		if missed := s.Evidence(true).Missed; !strings.Contains(missed, "did not complete a declare or bind of the service within 30s") {
			t.Errorf("missed %q", missed)
		}
	})
}
