package latency

import (
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// Set holds the recorders of one run. It implements event.LoadObserver and event.WorkObserver, is
// safe for concurrent use and never blocks. Messages that were due during the warm-up are not
// recorded.
//
// A duration measured from the due time is free of coordinated omission: when the generator or the
// broker stalls, the messages that should have been sent meanwhile count as waiting. For comparison,
// Confirm and SojournUncorrected are measured from the send time.
type Set struct {
	event.NopLoad // arrivals and shed messages have no duration
	event.NopWork

	Confirm            *Recorder // from sent to confirm seen, of the publish that was confirmed
	Acceptance         *Recorder // from due to confirm seen
	Sojourn            *Recorder // from due to the commit of the effect or refusal
	SojournUncorrected *Recorder // from sent by the producer to the same commit
	Service            *Recorder // from handler start to the same commit
	ScheduleLag        *Recorder // from due to sent, of first publishes: how late the generator itself is
	RelayLag           *Recorder // from outbox row written to confirm seen
	DelayError         *Recorder // from written to a retry tier to delivered again, minus the tier's TTL; warm-up included
	Response           *Recorder // from due to the end of an HTTP response; nil unless the load is requests

	confirmMu *sync.Mutex // shared by Confirm and Acceptance, because one event updates both
	handleMu  *sync.Mutex // shared by Service and both sojourns
}

// NewSet returns empty recorders.
func NewSet() *Set {
	confirmMu := newMutex()
	handleMu := newMutex()
	return &Set{
		Confirm:            newRecorder("confirm", confirmMu),
		Acceptance:         newRecorder("acceptance", confirmMu),
		Service:            newRecorder("service", handleMu),
		Sojourn:            newRecorder("sojourn", handleMu),
		SojournUncorrected: newRecorder("sojourn_uncorrected", handleMu),
		confirmMu:          confirmMu,
		handleMu:           handleMu,
		ScheduleLag:        NewRecorder("schedule_lag"),
		RelayLag:           NewRecorder("relay_lag"),
		DelayError:         NewRecorder("delay_error"),
	}
}

// All returns the recorders in the order in which they are reported.
func (s *Set) All() []*Recorder {
	all := []*Recorder{
		s.Confirm, s.Acceptance, s.Sojourn, s.SojournUncorrected, s.Service, s.ScheduleLag,
		s.RelayLag, s.DelayError,
	}
	if s.Response != nil {
		all = append(all, s.Response)
	}
	return all
}

// WithResponses adds the recorder of a load of HTTP requests, and returns s.
func (s *Set) WithResponses() *Set {
	s.Response = NewRecorder("response")
	return s
}

// Sent records ScheduleLag.
func (s *Set) Sent(e event.Sent) {
	if !e.Warmup && !e.Republish && !e.Relayed {
		s.ScheduleLag.Record(e.At - e.Scheduled)
	}
}

// Settled records Confirm and Acceptance, at a message's first confirm.
func (s *Set) Settled(e event.Settled) {
	if e.Warmup || e.Replay || e.Outcome != broker.Confirmed {
		return
	}
	s.confirmMu.Lock()
	s.Confirm.record(e.At - e.Sent)
	s.Acceptance.record(e.At - e.Scheduled)
	s.confirmMu.Unlock()
}

// ttlRounding is how early a retry can return without any clock being wrong. A TTL is truncated to whole
// milliseconds, and so is the time from which a quorum queue counts it (rabbit_fifo:expire_msgs).
const ttlRounding = 2 * time.Millisecond

// Delivered records DelayError, for a message that comes back from a retry tier. One that is early by
// less than ttlRounding is on time.
func (s *Set) Delivered(e event.Delivered) {
	if !e.HasDelayError {
		return
	}
	late := e.DelayError
	if late > -ttlRounding {
		late = max(late, 0)
	}
	s.DelayError.Record(late)
}

// Handled records Service and both sojourn times. A message without a sequence number was not
// scheduled by this run, and has only a service time. A SentAt of 0 means unknown, since nothing is
// sent at offset 0.
func (s *Set) Handled(e event.Handled) {
	tookEffect := e.Result == event.Applied || e.Result == event.Refused
	if e.Warmup || !tookEffect {
		return
	}
	s.handleMu.Lock()
	defer s.handleMu.Unlock()
	if e.Started != 0 { // otherwise only completion was observed
		s.Service.record(e.Finished - e.Started)
	}
	if e.Seq < 0 {
		return
	}
	s.Sojourn.record(e.Finished - e.Scheduled)
	if e.SentAt != 0 {
		s.SojournUncorrected.record(e.Finished - e.SentAt)
	}
}
