// Package statements is the part of a run that counts what a user's service does for each message: its
// statements, with their rows and blocks, its commits and its publishes.
//
// Messages in progress blur a reading, so both readings are taken in the same state: under load if the run
// has a warm-up, and otherwise before the first message and after the last. A gate always takes the latter, so that both of its sides
// count the same messages.
//
// Invariants: no statement is kept before it is normalised; if a reading fails, no statement is reported.
package statements

import (
	"cmp"
	"context"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/postgres/migration"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Config configures a Counter.
type Config struct {
	Load        *profile.Load
	DB          *postgres.DB // untracked, on the service's database; nil if the service has none
	Commits     func() int64 // those that were read so far
	Redact      func(text string) string
	MeasureIdle bool // measure the service without messages, too, and count its scans of tables
}

// Counter counts the work. Call Open, then set Clock and Publishes.
type Counter struct {
	lifecycle.None

	Clock     *event.Clock
	Publishes func() int64 // those on the wire so far

	cfg        Config
	statements *postgres.Statements // nil if they cannot be read
	unread     error                // why not
	setUpCalls map[uint32]int64     // by role, before the load

	// Each reading has one writer, which is done when Report reads it.
	ready, drained, stopped reading
	load, idle              interval
	measures                int // calls of Measure
	measuring               sync.WaitGroup

	tablesAtStart, tablesAtExit map[uint32]postgres.Table // nil if they were not read
}

// interval has the readings at the start and the end of a phase.
type interval struct{ start, end reading }

// reading is a snapshot of the cumulative counters.
type reading struct {
	at         time.Time // zero if it was not taken
	commits    int64
	publishes  int64
	statements map[string]postgres.Executed
	times      postgres.SessionTimes
	err        error
}

// readTimeout bounds a reading, since a fault may have frozen the database.
const readTimeout = 30 * time.Second

// Open starts to count the work of a service that is ready, so that its migrations have run.
func Open(ctx context.Context, cfg Config) *Counter {
	c := &Counter{cfg: cfg}
	if cfg.DB != nil {
		opening, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		c.statements, c.unread = cfg.DB.OpenStatements(opening)
	}
	c.setUpCalls = c.callsByRole(ctx)
	c.tablesAtStart = c.readTables(ctx)
	c.ready = c.read(ctx)
	return c
}

// Roles returns the OIDs of the roles that have run statements since Open, or nil if that is unknown.
func (c *Counter) Roles(ctx context.Context) (roles []uint32) {
	for role, calls := range c.callsByRole(ctx) {
		if calls != c.setUpCalls[role] {
			roles = append(roles, role)
		}
	}
	return roles
}

func (c *Counter) callsByRole(ctx context.Context) map[uint32]int64 {
	if c.statements == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	calls, _ := c.statements.CallsByRole(ctx) // a reading reports the same error
	return calls
}

func (c *Counter) read(ctx context.Context) (r reading) {
	r.at = time.Now()
	r.commits = c.cfg.Commits()
	if c.Publishes != nil { // there are none before the load
		r.publishes = c.Publishes()
	}
	if c.statements == nil {
		return r
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	var timesErr error
	r.statements, r.err = c.statements.Read(ctx, c.normalised)
	r.at = r.at.Add(time.Since(r.at) / 2) // the middle of the query
	r.times, timesErr = c.statements.Times(ctx)
	r.err = cmp.Or(r.err, timesErr)
	return r
}

// maxText is the number of runes that a result has of a statement.
const maxText = 1000

func (c *Counter) normalised(text string) string {
	return result.Abridged(c.cfg.Redact(migration.Normalise(text)), maxText)
}

// underLoad reports whether the work is counted from the start of the measured load to its end.
func (c *Counter) underLoad() bool {
	return c.cfg.Load.Warmup > 0 && c.cfg.Load.TotalBacklog() == 0 && !c.cfg.MeasureIdle
}

// Measure implements lifecycle.Part. It reads in the background, so that the other parts are not late.
func (c *Counter) Measure(ctx context.Context, _ time.Duration) {
	c.measures++
	isStart := c.measures == 1
	into := &c.load.end
	if isStart {
		into = &c.load.start
	}
	startsBacklog := isStart && c.cfg.Load.TotalBacklog() > 0
	if c.underLoad() || startsBacklog {
		c.measuring.Go(func() { *into = c.read(context.WithoutCancel(ctx)) })
	}
}

// The idle service is watched for as long as the load took to offer idleMessages messages, within these bounds:
// 2 s at 5 msg/s. A timer that does not fire in that time causes less than one call in idleMessages messages.
const (
	idleMessages     = 10
	minIdle, maxIdle = 500 * time.Millisecond, 10 * time.Second
	idleDelay        = 200 * time.Millisecond // for what follows the last message, such as the batch of a relay
)

// Stopping takes the last readings of the running service.
func (c *Counter) Stopping(ctx context.Context, facts *lifecycle.Facts, offered int64) {
	if !c.underLoad() {
		c.drained = c.read(ctx)
	}
	if !c.cfg.MeasureIdle || !facts.Drained {
		return
	}
	broker.Wait(ctx, idleDelay)
	c.idle.start = c.read(ctx)
	idleTime := idleMessages * facts.OfferedUntil / time.Duration(max(1, offered))
	broker.Wait(ctx, min(max(minIdle, idleTime), maxIdle))
	c.idle.end = c.read(ctx)
}

// Bounds of the wait for the sessions of a service that has exited.
const (
	exitTimeout = time.Second
	exitPoll    = 10 * time.Millisecond
)

// Finish implements lifecycle.Part. The sessions report the rest of their times and scans as they end.
func (c *Counter) Finish(ctx context.Context) {
	if c.underLoad() && c.tablesAtStart == nil {
		return
	}
	c.awaitExit(ctx)
	c.tablesAtExit = c.readTables(ctx)
}

func (c *Counter) awaitExit(ctx context.Context) {
	broker.Within(ctx, exitTimeout, exitPoll, func() bool {
		c.stopped = c.read(ctx)
		return c.stopped.times.Open == 0
	})
}

// Close implements lifecycle.Part.
func (c *Counter) Close() { c.measuring.Wait() }
