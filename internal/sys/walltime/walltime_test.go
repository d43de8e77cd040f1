package walltime

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAccount_stepsAddUpToTheWallTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, account := NewContext(t.Context())
		time.Sleep(time.Second)
		if got := account.Summary(); got != "" {
			t.Errorf("before the first run: %q", got)
		}
		var first, beside, nested Sequence
		first.Next(ctx, Load)
		time.Sleep(4 * time.Second)
		beside.Next(ctx, Drain)
		time.Sleep(6 * time.Second)
		beside.End()
		first.Next(ctx, Audit)
		time.Sleep(500 * time.Millisecond)
		resume := Suspend(ctx, Audit)
		nested.Next(ctx, Load)
		time.Sleep(2 * time.Second)
		nested.End()
		resume()
		time.Sleep(200 * time.Millisecond)
		first.End()
		const want = "wall time of 2 runs: 13.7 s (servers 0.0, set-up 0.0, start 0.0, load 9.0, drain 3.0, audit 0.7, clean-up 0.0, other 1.0)"
		if got := account.Summary(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}
