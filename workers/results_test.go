package workers

import (
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

func TestTheOwnerIsWokenWhenThereIsSomethingToDo(t *testing.T) {
	t.Parallel()
	acked, rejected := handlerResult{settlement: ack}, handlerResult{settlement: reject}
	jobs := make(chan *broker.Delivery, 1)
	jobs <- nil
	for name, row := range map[string]struct {
		last func(*results) // after one ack
		want bool
	}{
		"a part of a batch":                     {func(r *results) { r.add(acked, jobs) }, false},
		"a whole batch":                         {func(r *results) { r.add(acked, jobs); r.add(acked, jobs) }, true},
		"a batch with what the owner has":       {func(r *results) { r.wakeWhenPending(1) }, true},
		"a delivery that is not to be acked":    {func(r *results) { r.add(rejected, jobs) }, true},
		"handlers that have nothing to begin":   {func(r *results) { r.add(acked, nil) }, false},
		"the same, and there is more for them":  {func(r *results) { r.wakeWhenIdle(true, jobs); r.add(acked, nil) }, true},
		"more for them after they were through": {func(r *results) { r.wakeWhenIdle(true, nil) }, true},
	} {
		r := newResults(3)
		r.add(acked, jobs)
		row.last(r)
		if got := len(r.wakeup) == 1; got != row.want {
			t.Errorf("%s: woken %v, want %v", name, got, row.want)
		}
	}
}

func TestAWholeBatchIsAwaitedAfterAFlush(t *testing.T) {
	t.Parallel()
	s := newSession(&Pool{cfg: Config{Base: event.NewClock(), Prefetch: 4, AckBatch: 3, Observer: event.NopWork{}}}, given{}, nil)
	s.jobs <- nil // so a handler that finishes has another job waiting
	result := func(tag uint64) {
		s.acks.deliver(tag)
		s.results.add(handlerResult{&broker.Delivery{Tag: tag}, ack}, s.jobs)
	}
	s.dispatched = 4
	result(1)
	s.settleAll()
	s.ackAllFinished()
	for tag, woken := range []int{0, 0, 1} {
		result(uint64(2 + tag))
		if got := len(s.results.wakeup); got != woken {
			t.Errorf("after %d more the owner was woken %d times, want %d", tag+1, got, woken)
		}
	}
}

func TestAStopDoesNotWaitForAWholeBatch(t *testing.T) {
	t.Parallel()
	for name, late := range map[string]bool{"answered before the stop": false, "answered after the stop": true} {
		synctest.Test(t, func(t *testing.T) {
			consumer, stopping, ended := given{out: make(chan []*broker.Delivery, 1)}, make(chan struct{}), make(chan struct{})
			cfg := Config{Base: event.NewClock(), Prefetch: 4, AckBatch: 4, AckInterval: time.Hour, Observer: event.NopWork{}}
			s := newSession(&Pool{cfg: cfg}, consumer, stopping)
			began := time.Now()
			go func() {
				defer close(ended)
				s.loop()
			}()
			consumer.out <- []*broker.Delivery{{Tag: 1}}
			d := <-s.jobs
			if late {
				close(stopping)
				synctest.Wait()
			}
			s.results.add(handlerResult{d, ack}, s.jobs)
			if !late {
				synctest.Wait()
				close(stopping)
			}
			<-ended
			if took := time.Since(began); took != 0 {
				t.Errorf("%s: it took %v", name, took)
			}
		})
	}
}

func TestEveryResultIsTakenOnceAndNoneIsLeft(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // deadlocks if the owner is not woken for the last results
		const all = 16
		for range 5000 {
			r, jobs := newResults(5), make(chan *broker.Delivery, all)
			for range all {
				jobs <- nil
			}
			close(jobs)
			r.wakeWhenIdle(true, jobs)
			for range 4 {
				go func() {
					for range jobs {
						r.add(handlerResult{settlement: ack}, jobs)
					}
				}()
			}
			taken := 0
			for taken < all {
				<-r.wakeup
				taken += len(r.drain())
			}
			if taken != all {
				t.Fatalf("%d taken of %d", taken, all)
			}
		}
	})
}
