// Package decoding reads the commits of one database by logical decoding, and injects faults at them.
//
// It uses the plugin test_decoding, which PostgreSQL ships. pgoutput needs a publication, and that makes
// the server reject updates of tables without a key or with generated columns.
//
// Invariants: nothing here changes anything outside the database; a commit is passed on once, and in
// commit order; no error has the value of a row.
package decoding

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/postgres"
)

// Config configures a Reader.
type Config struct {
	Database postgres.Config
	Pool     *pgxpool.Pool // on the same database
	Slot     string        // lower-case letters, digits and underscores
	// Owned means that spillway has started the server. On any other, the reader never counts as a standby.
	Owned bool
	// MaxRetained is how many bytes of WAL another server may keep for the slot; 0 means DefaultMaxRetained.
	MaxRetained uint64
	// Durable keeps the slot through a restart of the server. If the process is then killed, the slot
	// stays until its database is dropped.
	Durable bool
	// Standby makes the reader confirm each commit at once, as a synchronous standby has to. Its name is
	// Database.ApplicationName. It needs Owned.
	Standby bool
}

// MaxRow is the size in bytes of the longest change that a Reader takes, as text.
const MaxRow = 64 << 20

// createTimeout bounds the creation of a slot, which waits for all open transactions of the server
// that have written.
const createTimeout = 30 * time.Second

var (
	errWALLevel = errors.New("the server's wal_level is not logical")
	errDenied   = errors.New("the role may not replicate (ALTER ROLE … REPLICATION)")
	errPooler   = errors.New("the address accepts no replication connection, as with PgBouncer; give --postgres the address of PostgreSQL itself")
	errOpen     = fmt.Errorf("a transaction on the server stayed open for %v, which kept the replication slot from being created", createTimeout)
)

// Open creates the slot. The commits from then on are kept for Run. The error says why the server does
// not allow it.
func Open(ctx context.Context, c Config) (*Reader, error) {
	r := &Reader{cfg: c, ended: make(chan struct{}), tables: catalog{pool: c.Pool, known: map[relation]table{}}}
	var level string
	if err := c.Pool.QueryRow(ctx, "select current_setting('wal_level')").Scan(&level); err != nil {
		return nil, err
	}
	if level != "logical" {
		return nil, errWALLevel
	}
	err := r.connect(ctx)
	if err == nil {
		err = r.createSlot(ctx)
	}
	if err == nil {
		err = errors.Join(r.tables.load(ctx, nil), r.compareClocks(ctx))
	}
	if err != nil {
		r.Close()
		if hasState(err, "42501") {
			return nil, errDenied
		}
		return nil, err
	}
	return r, nil
}

// hasState reports whether err is the server's, with one of the SQLSTATEs.
func hasState(err error, states ...string) bool {
	return slices.Contains(states, postgres.SQLState(err))
}

func (r *Reader) connect(ctx context.Context) (err error) {
	c := r.cfg.Database
	c.SearchPath = ""
	c.Parameters = map[string]string{"replication": "database", "TimeZone": "UTC", "DateStyle": "ISO", "bytea_output": "hex", "statement_timeout": "0"}
	if r.conn, err = postgres.Connect(ctx, c); err == nil {
		r.conn.Frontend().SetMaxBodyLen(MaxRow)
	}
	if hasState(err, "08P01") { // PgBouncer 1.18 rejects these parameters as a protocol violation
		return errPooler
	}
	return err
}

func (r *Reader) createSlot(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, createTimeout, errOpen)
	defer cancel()
	options := pglogrepl.CreateReplicationSlotOptions{Temporary: !r.cfg.Durable, SnapshotAction: "NOEXPORT_SNAPSHOT"}
	_, err := pglogrepl.CreateReplicationSlot(ctx, r.conn, r.cfg.Slot, "test_decoding", options)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// compareClocks measures how far the server's clock is ahead. A difference within the round trip counts
// as none, since it is usually the same clock.
func (r *Reader) compareClocks(ctx context.Context) error {
	const samples = 5
	for i := range samples {
		var server time.Time
		sent := time.Now()
		if err := r.cfg.Pool.QueryRow(ctx, "select clock_timestamp()").Scan(&server); err != nil {
			return err
		}
		if trip := time.Since(sent); i == 0 || trip < r.clockError {
			r.clockError, r.ahead = trip, server.Sub(sent.Add(trip/2))
		}
	}
	if r.ahead.Abs() <= r.clockError/2 {
		r.ahead = 0
	}
	r.comparedAt = time.Now()
	return nil
}

// ClockError returns by how much the time of a commit may differ from this process's clock. It allows for
// a drift of 100 ppm.
func (r *Reader) ClockError(at time.Time) time.Duration {
	return r.clockError + at.Sub(r.comparedAt).Abs()/10_000
}

// closeTimeout bounds Close, for a server that does not respond.
const closeTimeout = 5 * time.Second

// Close removes the slot. Run must have returned. It may be called more than once.
func (r *Reader) Close() {
	if r.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = r.conn.Close(ctx) // it has written nothing
	r.conn = nil
	// On error, the slot goes with its session or its database.
	_, _ = r.cfg.Pool.Exec(ctx, "select pg_terminate_backend(active_pid, 3000) from pg_replication_slots where slot_name = $1 and active", r.cfg.Slot)
	if r.cfg.Durable {
		_, _ = r.cfg.Pool.Exec(ctx, "select pg_drop_replication_slot($1)", r.cfg.Slot)
	}
}
