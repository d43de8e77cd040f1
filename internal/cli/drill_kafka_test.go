package cli

import (
	"strings"
	"testing"

	"spillway/internal/must"
)

func TestDrillOfAnotherBrokerRunsOnlyAlone(t *testing.T) {
	t.Parallel()
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }}
	for _, row := range []struct {
		names, broker string
		skipped       bool
	}{{"offset-rewind", "", false}, {"offset-rewind poison", "", true}, {"offset-rewind poison", "kafka", false}} {
		jobs := must.Get(a.chosenDrills(strings.Fields(row.names), &drillFlags{broker: row.broker}))(t)
		if why := jobs[0].Unsupported; (why != nil) != row.skipped {
			t.Errorf("%+v: unsupported is %v", row, why)
		}
	}
}
