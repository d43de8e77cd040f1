package process

import "testing"

func TestExceededPollInterval(t *testing.T) {
	t.Parallel()
	for log, want := range map[string]bool{
		"%4|1.2|MAXPOLL|rdkafka#consumer-1| [thrd:main]: Application maximum poll interval (6000ms) exceeded by 78ms": true,
		"WARN [Consumer clientId=a] consumer poll timeout has expired. This means":                                    true,
		"ConsumerConfig values:\n\tmax.poll.interval.ms = 300000":                                                     false,
		"commit failed: KafkaError{code=_ASSIGNMENT_LOST}":                                                            false,
	} {
		if got := ExceededPollInterval(dirWithLog(t, "started\n"+log+"\nstopped\n")); got != want {
			t.Errorf("%q: %v, want %v", log, got, want)
		}
	}
}
