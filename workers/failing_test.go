package workers

import (
	"testing"

	"spillway/workers/service"
)

func TestAWindowReplacesTheUsualSharesUntilItCloses(t *testing.T) {
	t.Parallel()
	f := NewFailing(service.Shares{Refused: 1}, 1)
	if got := f.draw(f.current(0), 1, 1); got != service.Refused {
		t.Errorf("outside the window the fate is %v", got)
	}
	f.Open(service.Shares{Transient: 1})
	if got := f.draw(f.current(0), 1, 1); got != service.Transient {
		t.Errorf("in the window the fate is %v, want its own share in place of the usual", got)
	}
	f.Open(service.Shares{})
	if got := f.draw(f.current(0), 1, 1); got != service.None {
		t.Errorf("in a window without failures the fate is %v", got)
	}
	f.Close()
	if got := f.draw(f.current(0), 1, 1); got != service.Refused {
		t.Errorf("after the window the fate is %v", got)
	}
	if got := f.Simulated(); got != 3 {
		t.Errorf("%d marks of 3 fates", got)
	}
}

func TestFailing_faultOfOneClass(t *testing.T) {
	t.Parallel()
	f := NewFailing(service.Shares{Permanent: 1}, 1)
	f.setClasses([]Class{{Name: "sound"}, {Name: "refused", Fail: service.Shares{Refused: 1}}})
	f.Open(service.Shares{Transient: 1, Class: "sound"})
	if got := f.draw(f.current(1), 1, 1); got != service.Refused || f.Simulated() != 0 {
		t.Errorf("the other class got %v, and counts %d times as evidence of the fault", got, f.Simulated())
	}
	if got := f.draw(f.current(0), 1, 1); got != service.Transient || f.Simulated() != 1 {
		t.Errorf("the class that was hit got %v, and counts %d times", got, f.Simulated())
	}
	f.Open(service.Shares{Permanent: 1, Delay: 1})
	if got := f.current(1).Shares; got != (service.Shares{Refused: 1, Delay: 1}) {
		t.Errorf("a slow dependency gives the class %+v, want its own failures and the delay", got)
	}
	f.Close()
	if got := f.draw(f.current(0), 1, 1); got != service.None {
		t.Errorf("after the faults: %v", got)
	}
}
