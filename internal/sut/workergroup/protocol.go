package workergroup

import (
	"encoding/gob"
	"io"
	"sync"

	"spillway/internal/broker/drivers"
	"spillway/internal/event/codec"
	"spillway/internal/postgres"
	"spillway/workers"
)

// Parent and child exchange two gob streams: the parent sends one Task followed by commands, and
// the child sends reports.

// Task is the configuration of a worker process.
type Task struct {
	WorkerConfig WorkerConfig
	ClockOrigin  ClockOrigin
	Broker       drivers.Address
	Scope        string          // the run's namespace on the broker
	Postgres     postgres.Config // Dial is not sent; an empty URI means no database
}

// command is a message from the parent.
type command struct {
	Stop   bool            // finish the deliveries and exit
	Arm    workers.Point   // block and report the next delivery that reaches this kill point; "" disarms
	Faults *workers.Faults // replaces the faults in force

	Clock *ClockOrigin // the new origin of the run's clock
}

// report is a message from the child. Its events are handled before its other fields.
type report struct {
	Events      []byte // see codec.Writer
	Status      *Status
	AtKillPoint bool // a delivery has reached the armed kill point; see command.Arm
	ClockSet    bool // the child has adopted the run's clock
}

// Status holds the counters of some workers that no event carries.
type Status struct {
	Pool  postgres.PoolStats
	Hits  workers.Hits
	Limit workers.Concurrency
}

// Add adds the counters of other workers.
func (s *Status) Add(o Status) {
	s.Pool = s.Pool.Plus(o.Pool)
	s.Hits.OfSome += o.Hits.OfSome
	s.Hits.OfAll += o.Hits.OfAll
	s.Limit = s.Limit.With(o.Limit)
}

// reporter sends a child's events to the parent, and is safe for concurrent use. If the parent is
// gone, writes fail and the child exits on EOF of its input.
type reporter struct {
	*codec.Writer

	mu      sync.Mutex   // guards the next two fields
	encoder *gob.Encoder // encodes reports
	scratch []byte
}

func newReporter(w io.Writer) *reporter {
	return &reporter{Writer: codec.NewWriter(), encoder: gob.NewEncoder(w)}
}

// sendLast sends the pending events, reports that the kill point was hit, and blocks every later
// event forever. The process is about to be killed, and must not settle a message with the broker
// without the parent knowing the result.
func (r *reporter) sendLast() {
	r.Freeze()
	_ = r.flush(report{AtKillPoint: true}) // fails only if the parent is gone
}

// flush sends a report with the pending events. Events stay in order even with concurrent callers.
func (r *reporter) flush(rep report) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	rep.Events, _ = r.Take(r.scratch)
	r.scratch = rep.Events
	hasSignal := rep.AtKillPoint || rep.ClockSet
	if len(rep.Events) == 0 && rep.Status == nil && !hasSignal {
		return nil
	}
	return r.encoder.Encode(rep)
}

// run sends events as they occur, until done is closed.
func (r *reporter) run(done <-chan struct{}) {
	r.Run(done, func() { _ = r.flush(report{}) }) // fails only if the parent is gone
}
