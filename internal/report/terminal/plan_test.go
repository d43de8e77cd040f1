package terminal_test

import (
	"encoding/json"
	"os"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/report/terminal"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestPlanForAnOutage(t *testing.T) {
	t.Parallel()
	var made plan.Plan
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("../../analysis/plan/builtin/testdata/outage.json"))(t), &made))
	golden.Equal(t, "plan/outage.txt", golden.Rendered(t, terminal.Plan, &made))
	golden.Equal(t, "plan/outage.screen.txt", terminal.PlanScreen(&made, nil, 80).Text(80))
}
