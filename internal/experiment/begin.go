package experiment

import (
	"context"
	"time"

	"spillway/internal/experiment/part"
)

const (
	// gatherTimeout bounds the wait for connections. By then every first try has had an outcome; who was refused is not waited for, and is named in the
	// finding never-connected.
	gatherTimeout = 15 * time.Second
	// notice is how long before the first message the clock is set. Workers in other processes hear of it within 3 ms.
	notice = 10 * time.Millisecond
)

// begin sets the run's clock as soon as everybody has a connection: the latencies of the first messages are then those of any other, and
// the first message is due at the same reading in every run, and for every process of it.
func (r *run) begin(ctx context.Context) {
	gathering, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	want := r.load.Connections() + r.system().connections(r)
	if r.backlog != nil { // the workers start later
		want -= r.workers.Connections()
	}
	if have := r.monitor.Gather(gathering, want); have < want && ctx.Err() == nil {
		r.say("the load begins with %d of %d connections: the others are not there after %v", have, want, gatherTimeout)
	}
	ahead := notice
	if r.lead != nil {
		ahead = part.LeadTime // other machines hear of it later, and the clock of none shows less than nothing
	}
	start := r.alignClock(ctx, part.LeadTime-ahead)
	r.base.Restart(start, start)
	r.workers.Synchronise(gathering)
}
