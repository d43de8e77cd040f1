package workergroup

import (
	"encoding/gob"
	"io"
	"sync"

	"spillway/internal/broker/open"
	"spillway/internal/event/codec"
	"spillway/internal/postgres"
	"spillway/workers"
	"spillway/workers/service"
)

// Between parent and child go two streams of gob values: one Task and then commands to the child, reports from it.

// Task is all that a child needs to work.
type Task struct {
	WorkerConfig WorkerConfig
	ClockOrigin  ClockOrigin
	Broker       open.Address
	Scope        string          // of the run
	Postgres     postgres.Config // its Dial does not travel; an empty URI is no database
}

// command is one word of the parent.
type command struct {
	Stop bool            // finish what is held, and end
	Arm  workers.Point   // the next delivery that comes to the point is kept there and reported; "" is none
	Fail *service.Shares // in place of the usual shares
	Heal bool            // back to them

	Clock *ClockOrigin // the run's clock was set; nil otherwise
}

// report is what came of a moment: events first, then what only the child's parent is to know.
type report struct {
	Events  []byte // see codec.Writer
	Status  *status
	Reached *reached
	InTime  bool // the child goes by the run's clock as it was set
}

// status is what the child's parent cannot know otherwise.
type status struct {
	Pool      postgres.PoolStats
	Simulated int64 // attempts that the failure model let fail
}

// reached is a delivery that has come to the armed point.
type reached struct {
	Point workers.Point
	Seq   int64
}

// reporter writes a child's events, and is safe for concurrent use. When the parent reads no more, writing fails and the child ends by the end
// of its input.
type reporter struct {
	*codec.Writer

	mu      sync.Mutex   // guards the next two
	encoder *gob.Encoder // of reports
	scratch []byte
}

func newReporter(w io.Writer) *reporter {
	return &reporter{Writer: codec.NewWriter(), encoder: gob.NewEncoder(w)}
}

// last writes what there is with the delivery that was reached, and then keeps whoever has something to tell, for ever: the process is about to be
// killed, and a message must not be settled with the broker when nobody has heard what came of it.
func (r *reporter) last(at reached) {
	r.Hold()
	_ = r.flush(report{Reached: &at}) // without a parent the process is about to end
}

// flush writes a report with the events that there are. They keep their order, whoever writes them.
func (r *reporter) flush(with report) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	with.Events, _ = r.Take(r.scratch)
	r.scratch = with.Events
	if len(with.Events) == 0 && with.Status == nil && with.Reached == nil && !with.InTime {
		return nil
	}
	return r.encoder.Encode(with)
}

// run writes events as they come, until done is closed.
func (r *reporter) run(done <-chan struct{}) {
	r.Pass(done, func() { _ = r.flush(report{}) }) // as in last
}
