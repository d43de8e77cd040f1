package diagnosis

import (
	"slices"
	"testing"

	"spillway/internal/validate/account"
)

func TestCrashLoop_needsNoWire(t *testing.T) {
	t.Parallel()
	invalid := account.Exception{Seq: 1, Problems: account.Stuck}
	for name, row := range map[string]struct {
		crashes int
		left    []account.Exception
		want    int
	}{
		"only an invalid message is left": {5, []account.Exception{invalid}, 1},
		"one crash":                       {1, []account.Exception{invalid}, 0},
		"a valid one waits behind it":     {5, []account.Exception{invalid, {Seq: 2, Problems: account.Stuck}}, 1},
		"the oldest is valid":             {5, []account.Exception{{Seq: 0, Problems: account.Stuck}, invalid}, 0},
		"it is parked":                    {5, []account.Exception{{Seq: 1, Problems: account.Parked}}, 0},
	} {
		a := Audit{Crashes: row.crashes, Exceptions: slices.Values(row.left), Bad: func(seq int64) bool { return seq == 1 }}
		if found := a.crashLoop(); len(found) != row.want {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
