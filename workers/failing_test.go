package workers

import (
	"testing"

	"spillway/workers/service"
)

func TestFailing_faultReplacesTheDefaultsUntilItEnds(t *testing.T) {
	t.Parallel()
	f := NewFailing(service.Shares{Refused: 1}, 1)
	for _, step := range []struct {
		fault *service.Shares
		want  service.SimulatedResult
	}{{nil, service.Refused}, {&service.Shares{Transient: 1}, service.Transient}, {&service.Shares{}, service.None}, {nil, service.Refused}} {
		f.SetFaults(Faults{OfAll: step.fault})
		if got := f.draw(f.current(0, 0), 1, 1); got != step.want {
			t.Errorf("under %+v the result is %v, want %v", step.fault, got, step.want)
		}
	}
	if got := f.Hits(); got != (Hits{OfAll: 1}) {
		t.Errorf("%+v, want only the failure of the fault", got)
	}
}

func TestFailing_faultOfOneClass(t *testing.T) {
	t.Parallel()
	f := NewFailing(service.Shares{Permanent: 1}, 1)
	f.setClasses([]Class{{Name: "sound"}, {Name: "refused", Fail: service.Shares{Refused: 1}}})
	f.SetFaults(Faults{OfAll: &service.Shares{Transient: 1, Class: "sound"}})
	if got := f.draw(f.current(0, 1), 1, 1); got != service.Refused || f.Hits().OfAll != 0 {
		t.Errorf("the other class got %v, and counts as evidence of the fault: %+v", got, f.Hits())
	}
	if got := f.draw(f.current(0, 0), 1, 1); got != service.Transient || f.Hits().OfAll != 1 {
		t.Errorf("the class that was hit got %v, and counts as %+v", got, f.Hits())
	}
	f.SetFaults(Faults{OfAll: &service.Shares{Permanent: 1, Delay: 1}})
	if got := f.current(0, 1).Shares; got != (service.Shares{Refused: 1, Delay: 1}) {
		t.Errorf("a slow dependency gives the class %+v, want its own failures and the delay", got)
	}
	f.SetFaults(Faults{})
	if got := f.draw(f.current(0, 0), 1, 1); got != service.None {
		t.Errorf("after the faults: %v", got)
	}
}

func TestFailing_slowWorkersInAnOutage(t *testing.T) {
	t.Parallel()
	f := NewFailing(service.Shares{}, 1)
	f.SetFaults(Faults{OfSome: &service.Shares{Factor: 5, Workers: 2}, OfAll: &service.Shares{Transient: 1}})
	for worker, factor := range []float64{5, 5, 0} {
		shares := f.current(worker, 0)
		f.begin(shares, 1, 1)
		if got := f.draw(shares, 1, 1); got != service.Transient || shares.Factor != factor {
			t.Errorf("worker %d gets %v with a factor of %v, want a transient failure and %v", worker, got, shares.Factor, factor)
		}
	}
	if got := f.Hits(); got != (Hits{OfSome: 2, OfAll: 3}) {
		t.Errorf("%+v, want 2 slowed and 3 failed", got)
	}
}
