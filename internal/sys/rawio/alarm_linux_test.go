package rawio_test

import (
	"testing"
	"time"

	"spillway/internal/sys/rawio"
)

func TestEachSleepOfAnAlarmEndsAndNoneEarly(t *testing.T) {
	t.Parallel()
	alarm := rawio.NewAlarm()
	defer alarm.Close()
	for i := range 200 { // the short ones expire before the goroutine is parked
		began, d := time.Now(), time.Duration(i*i)*10*time.Nanosecond
		if slept := alarm.Sleep(d); !slept || time.Since(began) < d {
			t.Fatalf("a sleep of %v says %t after %v", d, slept, time.Since(began))
		}
	}
}

func TestClosingAnAlarmEndsItsSleep(t *testing.T) {
	t.Parallel()
	alarm := rawio.NewAlarm()
	go alarm.Close()
	if alarm.Sleep(time.Minute) {
		t.Error("it slept to the end")
	}
}
