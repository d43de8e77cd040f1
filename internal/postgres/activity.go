package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// Errors returned when the server does not expose wait events.
var (
	// ErrActivityDenied is returned when the role may not read pg_stat_activity at all.
	ErrActivityDenied = errors.New("the role may not read pg_stat_activity; grant it SELECT on that view and EXECUTE on pg_stat_get_activity")
	// ErrActivityHidden is returned when the sampled sessions belong to another role, whose state
	// the server hides. A role always sees its own sessions.
	ErrActivityHidden = errors.New("the sessions belong to another role; grant pg_read_all_stats to spillway's role")
	// ErrActivityDisabled is returned when the server does not track the state of sessions.
	ErrActivityDisabled = errors.New("track_activities is off")
)

// Wait is a wait event of pg_stat_activity. An active session without one has the type "CPU".
type Wait struct{ Type, Event string }

// Activity is one sample of what the sessions are waiting for.
type Activity struct {
	RoundTrip time.Duration // round-trip time of a statement that does no work; 0 if it failed
	Waits     []Wait        // one for each session that is not idle
	Sessions  int           // also the idle ones
}

// Sampler samples pg_stat_activity on a dedicated connection, which it opens on demand. It is not
// safe for concurrent use.
type Sampler struct {
	cfg    Config
	query  string
	params [][]byte
	conn   *pgconn.PgConn
}

const (
	// sqlActivity leaves out the sessions that are still connecting. They have no state yet
	// (STATE_UNDEFINED, backend_status.c); those that the server hides lack backend_start, too.
	sqlActivity = `
select coalesce(state, ''), coalesce(wait_event_type, 'CPU'), coalesce(wait_event, '')
  from pg_stat_activity
 where datname = current_database() and pid <> pg_backend_pid() and (state is not null or backend_start is null) and `
	// sqlHandlerActivity selects the sessions with either of two application names. The server truncates
	// application_name like an identifier, so the casts to name do the same to the parameters.
	sqlHandlerActivity = sqlActivity + `application_name in ($1::text::name::text, $2::text::name::text)`
	// sqlServiceActivity selects the sessions that are not spillway's. The test of usesysid leaves out
	// autovacuum, which has no user, and that of leader_pid the workers of a parallel query. A
	// transaction that has been idle since before the first sample was left open at start-up.
	sqlServiceActivity = sqlActivity + `usesysid is not null and leader_pid is null and not starts_with(application_name, 'spillway')
   and (state = 'idle in transaction' and state_change < (select backend_start from pg_stat_get_activity(pg_backend_pid()))) is not true`
)

// NewHandlerSampler samples the sessions of the built-in handlers on the config's schema, in this
// process and in others.
func NewHandlerSampler(c Config) *Sampler {
	params := [][]byte{[]byte(applicationName(c.Schema, "")), []byte(applicationName(c.Schema, "spillway-worker"))}
	return &Sampler{cfg: c, query: sqlHandlerActivity, params: params}
}

// NewServiceSampler samples the sessions in the config's database that are not spillway's.
func NewServiceSampler(c Config) *Sampler { return &Sampler{cfg: c, query: sqlServiceActivity} }

// Sample takes one sample. RoundTrip may be set despite an error. The transaction is rolled back,
// so that it does not count among the run's commits.
func (s *Sampler) Sample(ctx context.Context) (a Activity, err error) {
	if s.conn == nil || s.conn.IsClosed() {
		if s.conn, err = Connect(ctx, s.cfg); err != nil {
			return a, err
		}
	}
	start := time.Now()
	if err := s.conn.Exec(ctx, "begin").Close(); err != nil {
		return a, fmt.Errorf("begin: %w", err)
	}
	a.RoundTrip = time.Since(start)
	rows := s.conn.ExecParams(ctx, s.query, s.params, nil, nil, nil).Read()
	if err := s.conn.Exec(ctx, "rollback").Close(); err != nil {
		return a, fmt.Errorf("roll back: %w", err)
	}
	if isPermissionDenied(rows.Err) {
		return a, ErrActivityDenied
	}
	if rows.Err != nil {
		return a, fmt.Errorf("read pg_stat_activity: %w", rows.Err)
	}
	a.Sessions = len(rows.Rows)
	a.Waits, err = waitsOf(rows.Rows)
	return a, err
}

// Stalled reports whether a statement in the database is over a second old, and waits for the disk, a
// standby or the server's own locks, which no client can be blamed for. It is false if that is unknown.
func (db *DB) Stalled(ctx context.Context) (stalled bool) {
	_ = db.Pool().QueryRow(ctx, `
select exists (select from pg_stat_activity
                where datname = current_database() and backend_type = 'client backend' and state = 'active'
                  and wait_event_type in ('IO', 'IPC', 'LWLock') and query_start < now() - interval '1 second')`).Scan(&stalled)
	return stalled
}

// isPermissionDenied reports whether an error is insufficient_privilege.
func isPermissionDenied(err error) bool { return SQLState(err) == "42501" }

// waitsOf converts the rows of sqlActivity. A session's state is empty if the server hides it.
func waitsOf(rows [][][]byte) (waits []Wait, err error) {
	for _, row := range rows {
		switch string(row[0]) {
		case "":
			return nil, ErrActivityHidden
		case "disabled":
			return nil, ErrActivityDisabled
		case "idle":
			continue
		}
		waits = append(waits, Wait{Type: string(row[1]), Event: string(row[2])})
	}
	return waits, nil
}

// Close closes the connection, if there is one.
func (s *Sampler) Close(ctx context.Context) {
	if s.conn != nil {
		_ = s.conn.Close(ctx) // the connection has written nothing, so the error does not matter
	}
}
