package cli

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestChosenDrills_drillOfAnotherBrokerRunsOnlyAlone(t *testing.T) {
	t.Parallel()
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }}
	for _, row := range []struct {
		names, broker string
		skipped       bool
	}{{"offset-rewind", "", false}, {"offset-rewind poison", "", true}, {"offset-rewind poison", "kafka", false}} {
		jobs := must.Get(chosenDrills(a, strings.Fields(row.names), &drillFlags{broker: row.broker}))(t)
		if why := jobs[0].Unsupported; (why != nil) != row.skipped {
			t.Errorf("%+v: unsupported is %v", row, why)
		}
	}
}

func TestChosenDrills_keysOfTheBroker(t *testing.T) {
	t.Parallel()
	a := &app{getenv: func(string) string { return "" }, stderr: t.Output()}
	jobs := must.Get(chosenDrills(a, []string{"poison", "broker-restart"}, &drillFlags{broker: "sqs", sets: []string{"sqs.fixed_visibility=true"}}))(t)
	if !jobs[0].Profile.SQS.FixedVisibility || jobs[0].Unsupported != nil || jobs[1].Unsupported == nil {
		t.Errorf("want poison with the setting, and broker-restart unsupported: %+v", jobs)
	}
	if _, err := chosenDrills(a, []string{"poison"}, &drillFlags{broker: "sqs", sets: []string{"sqs.typo=true"}}); err == nil {
		t.Error("an unknown key is accepted")
	}
}
