package planrun

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgress_beginsAfterTwoSeconds(t *testing.T) {
	t.Parallel()
	for length, want := range map[time.Duration]string{
		time.Second:     "",
		8 * time.Second: "simulating a day (2s so far)\nsimulating a day (7s so far)\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := startProgress(&out)
			p.setStep("a day")
			time.Sleep(length)
			p.stop()
			if out.String() != want {
				t.Errorf("after %v: got %q, want %q", length, &out, want)
			}
		})
	}
}
