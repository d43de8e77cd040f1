package drill

import (
	"testing"

	"spillway/internal/result"
)

func TestReport_saysWhatWasEqual(t *testing.T) {
	t.Parallel()
	outcome := func(status Status, seconds float64, omitted string) Result {
		return Result{Status: status, Tables: []string{"orders", "stock"}, Equal: &result.EqualRows{Omitted: []string{omitted}, TimeToleranceSeconds: seconds}}
	}
	r := &Report{Drills: []Result{outcome(Pass, 19, "stock.etag"), outcome(Pass, 12, "orders.id"), outcome(Fail, 99, "other")}}
	if got, want := r.Covered(), "the final rows of orders, stock (times within 19 s); effects outside PostgreSQL are not seen"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := r.Omitted(), "not compared, since it differs in every run: orders.id, stock.etag"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	r.Drills[0] = outcome(Pass, 0, result.OmittedLateEvents)
	if got, want := r.Omitted(), "not compared, since it differs in every run: orders.id; late events were skipped, as service.late_events allows"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
