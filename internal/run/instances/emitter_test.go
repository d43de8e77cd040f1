package instances

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
)

// emittersEnv holds the address of a lead and a number of messages. A process that has it set runs
// the instances of BenchmarkLead instead of tests.
const emittersEnv = "SPILLWAY_TEST_TELLERS_OF"

const (
	tellers     = 10                   // load instances, and as many work instances: what one CPU can run
	interval    = 2 * time.Microsecond // between two messages overall: 500,000 per second
	behind      = 2500                 // messages until a confirm, and until handling: 5 ms
	parkedEvery = 1000
	ackedAtOnce = 10
	apart       = 250_000 // messages that one instance may be ahead of another: half a second
)

func dueAt(seq int64) time.Duration { return lifecycle.LeadTime + time.Duration(seq)*interval }

// emitter is a share that emits the events of messages when they are due, as if it had published or
// handled them.
type emitter struct {
	*testShare
	first, messages int64 // it owns every n-th message from first
	told            *atomic.Int64
	all             []atomic.Int64 // progress of each instance, including this one
}

// runEmitters has all instances join a lead, and returns when the run is over.
func runEmitters(lead string) {
	var address string
	var messages int64
	if _, err := fmt.Sscan(lead, &address, &messages); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return
	}
	var all sync.WaitGroup
	told := make([]atomic.Int64, 2*tellers)
	for i := range int64(tellers) {
		for k, role := range []string{RoleLoad, RoleWork} {
			o := Options{
				Lead: address, Role: role, Name: fmt.Sprint(role, "-", i), Token: token, Build: "this", Timeout: time.Minute, ServersFor: reachable,
				Logf: func(string, ...any) {},
				newShare: func(_ context.Context, in *instance, s *start) (share, error) {
					a := &testShare{instance: in, start: s, stopped: make(chan struct{}), scheduleEnded: make(chan struct{})}
					return &emitter{a, i, messages, &told[2*int(i)+k], told}, nil
				},
			}
			all.Go(func() {
				if err := Join(context.Background(), o); err != nil {
					fmt.Fprintln(os.Stderr, err)
				}
			})
		}
	}
	all.Wait()
}

// Begin implements share. Messages are due by the run's clock.
func (e *emitter) Begin() {}

// Run implements share.
func (e *emitter) Run(ctx context.Context) error {
	tell := e.published
	if e.Role == RoleWork {
		tell = e.worked
	}
	until := int64(0)
	for seq := e.first; seq < e.messages+behind; seq += tellers {
		for ; seq >= until; until = e.until(seq) {
			if !broker.Wait(ctx, time.Millisecond) {
				return nil
			}
		}
		tell(seq)
	}
	close(e.scheduleEnded)
	if e.Role == RoleWork {
		<-e.stopped
	}
	return nil
}

// until returns the first message that must not be emitted yet, because it is not due or the lead
// is behind with other instances' events: a worker cannot have an unpublished message.
func (e *emitter) until(seq int64) int64 {
	e.told.Store(seq)
	until := int64((e.now()-lifecycle.LeadTime)/interval) + 1
	for i := range e.all {
		until = min(until, e.all[i].Load()+apart)
	}
	return until
}

// now reads the run's clock, 0 before it is set.
func (e *emitter) now() time.Duration {
	e.clock.mu.Lock()
	defer e.clock.mu.Unlock()
	if !e.clock.started {
		return 0
	}
	return e.clock.runClock.Now()
}

// published emits that a message was sent, and that an earlier one was confirmed.
func (e *emitter) published(seq int64) {
	const late = 20 * time.Microsecond
	due := dueAt(seq)
	if seq < e.messages {
		e.events.Arrived(event.Arrival{Seq: seq, Scheduled: due})
		e.events.Sent(event.Sent{Seq: seq, Scheduled: due, At: due + late})
	}
	if earlier := seq - behind; earlier >= 0 {
		e.events.Settled(event.Settled{
			Seq: earlier, Scheduled: dueAt(earlier), Sent: dueAt(earlier) + late, At: due, Outcome: broker.Confirmed, Final: true,
		})
	}
}

// worked emits that a message was delivered, and that an earlier one is done or parked.
func (e *emitter) worked(seq int64) {
	if seq < e.messages {
		e.events.Delivered(event.Delivered{Seq: seq, Attempt: 1, At: dueAt(seq)})
	}
	earlier, now := seq-behind, dueAt(seq)
	if earlier < 0 {
		return
	}
	done := event.Handled{
		Seq: earlier, Attempt: 1, Scheduled: dueAt(earlier), SentAt: dueAt(earlier), Delivered: dueAt(earlier), Started: dueAt(earlier) + interval,
		Finished: now, Result: event.Applied,
	}
	if earlier%parkedEvery == 0 {
		done.Result = event.Permanent
	}
	e.events.Handled(done)
	if done.Result == event.Permanent {
		e.events.Parked(event.Parked{Seq: earlier, Attempt: 1, Reason: "permanent", At: now})
	}
	if earlier/tellers%ackedAtOnce == 0 {
		e.events.Acked(ackedAtOnce, now)
	}
}
