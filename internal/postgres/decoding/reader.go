package decoding

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/broker"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// Commit is the end of a transaction.
type Commit struct {
	XID uint32
	At  time.Time // just before the commit was flushed, on this process's clock
	// Asynchronous means that it was seen before it was flushed. Only calls of CatchUp look for that.
	Asynchronous bool
}

// Handler receives the committed transactions. Change must not keep its argument.
type Handler interface {
	// Begin starts a transaction. If the connection broke in the middle of the last one, this is the same
	// again.
	Begin()
	Change(c *Change)
	// Commit ends it. While the reader is the synchronous standby, the session that committed gets no
	// response until Commit returns.
	Commit(c Commit)
}

// Reader streams the commits of a database. Its methods other than Run and Close are safe for
// concurrent use.
type Reader struct {
	cfg               Config
	conn              *pgconn.PgConn
	tables            catalog
	ahead, clockError time.Duration // of the server's clock, at comparedAt
	comparedAt        time.Time

	change       Change
	open         bool // between BEGIN and COMMIT
	confirmedAt  time.Time
	retainedFrom uint64 // the LSN from which a shared server keeps its WAL for the slot; 0 before the first confirm

	position      atomic.Uint64 // the LSN up to which the commits were passed on
	marks, marked atomic.Int64  // the last marker that was written, and that was read
	visibility    visibility
	ended         chan struct{}
	err           error // why Run has returned; read it only after ended is closed
}

const (
	// nap is how long a reader that has caught up leaves the commits to collect, which saves most of its
	// wake-ups. Their times come from the server, so they stay exact.
	nap = 20 * time.Millisecond
	// confirmInterval is how often the server learns which WAL it may remove.
	confirmInterval = time.Second
	reconnectPause  = 100 * time.Millisecond
	awaitPoll       = 2 * time.Millisecond
)

var (
	errStreamEnded = errors.New("the server ended the stream")
	errLongRow     = fmt.Errorf("a row is longer than %d MiB as text", MaxRow>>20)
)

// Run passes the commits to h until ctx is done, or until some cannot be read; see Err.
func (r *Reader) Run(ctx context.Context, h Handler) {
	defer close(r.ended)
	for {
		r.err = r.stream(ctx, h)
		if _, long := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](r.err); long {
			r.err = errLongRow
		}
		const noSlot, invalidSlot = "42704", "55000"
		isPermanent := errors.Is(r.err, errSyntax) || errors.Is(r.err, errLongRow) || hasState(r.err, noSlot, invalidSlot)
		if !r.cfg.Durable || isPermanent || !r.reconnect(ctx) {
			_ = r.conn.Conn().Close() // a standby that stays connected would hold up every commit
			return
		}
	}
}

// reconnect returns false if ctx is done first.
func (r *Reader) reconnect(ctx context.Context) bool {
	broken := r.conn
	_ = broken.Close(ctx) // it has failed already
	for broker.Wait(ctx, reconnectPause) {
		if r.connect(ctx) == nil {
			return true
		}
	}
	r.conn = broken
	return false
}

// Err returns why Run has returned, or nil if it has not.
func (r *Reader) Err() error {
	select {
	case <-r.ended:
		return r.err
	default:
		return nil
	}
}

func (r *Reader) stream(ctx context.Context, h Handler) error {
	options := pglogrepl.StartReplicationOptions{PluginArgs: []string{`"include-timestamp" '1'`}}
	if err := pglogrepl.StartReplication(ctx, r.conn, r.cfg.Slot, pglogrepl.LSN(r.position.Load()), options); err != nil {
		return err
	}
	r.open = false
	socket := r.conn.Conn()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })() // cheaper than a context for each message
	for {
		message, err := r.conn.ReceiveMessage(context.Background())
		switch m := message.(type) {
		case *pgproto3.CopyData:
			err = r.receive(ctx, m.Data, h)
		case *pgproto3.ErrorResponse:
			err = pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			err = errStreamEnded
		}
		if err != nil {
			return err
		}
	}
}

func (r *Reader) receive(ctx context.Context, data []byte, h Handler) error {
	if len(data) == 0 {
		return errSyntax
	}
	if data[0] == pglogrepl.PrimaryKeepaliveMessageByteID {
		keepalive, err := pglogrepl.ParsePrimaryKeepaliveMessage(data[1:])
		if err != nil {
			return errSyntax
		}
		if !r.open { // a server that shuts down waits until this position is confirmed
			r.position.Store(max(r.position.Load(), uint64(keepalive.ServerWALEnd)))
		}
		err = r.confirm(ctx, keepalive.ReplyRequested)
		if !r.cfg.Standby && !keepalive.ReplyRequested && r.conn.Frontend().ReadBufferLen() == 0 {
			broker.Wait(ctx, nap)
		}
		return err
	}
	record, err := pglogrepl.ParseXLogData(data[1:])
	if err != nil {
		return errSyntax
	}
	if err := r.decode(ctx, string(record.WALData), uint64(record.WALStart), h); err != nil {
		return err
	}
	if !r.open {
		r.position.Store(max(r.position.Load(), uint64(record.WALStart)))
	}
	return r.confirm(ctx, false)
}

// markerStart is how test_decoding shows a marker of Sync, up to its size.
const markerStart = "transactional: 1 prefix: spillway, sz: "

// decode passes a line to h. The LSN of a commit is that of its end.
func (r *Reader) decode(ctx context.Context, line string, lsn uint64, h Handler) error {
	switch word, rest, _ := strings.Cut(line, " "); word {
	case "BEGIN":
		r.open = true
		h.Begin()
	case "table":
		tables, err := parseChange(rest, &r.change)
		hasOld := r.change.WholeOld
		for _, name := range tables {
			t := r.tables.find(ctx, name)
			r.change.Table = t.name
			r.change.WholeOld = hasOld && t.logsOldRows
			h.Change(&r.change)
		}
		return err
	case "COMMIT":
		c, err := parseCommit(rest)
		if err != nil {
			return err
		}
		r.open, c.At, c.Asynchronous = false, c.At.Add(-r.ahead), r.visibility.wasEarly(c.XID, lsn)
		h.Commit(c)
	case "message:":
		if _, content, _ := strings.Cut(rest, " content:"); strings.HasPrefix(rest, markerStart) {
			n, _ := strconv.ParseInt(content, 10, 64) // 0 for another's text
			r.marked.Store(max(r.marked.Load(), n))
		}
	default:
		return errSyntax
	}
	return nil
}

// Sync waits until every transaction that has committed was passed on. It commits a marker, which also
// flushes those with synchronous_commit off.
func (r *Reader) Sync(ctx context.Context) error {
	mark := r.marks.Add(1)
	err := pgx.BeginFunc(ctx, r.cfg.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "select set_config('synchronous_commit', 'local', true), pg_logical_emit_message(true, 'spillway', $1::text)", strconv.FormatInt(mark, 10))
		return err
	})
	if err != nil {
		return fmt.Errorf("write a marker: %w", err)
	}
	return r.await(ctx, func() bool { return r.marked.Load() >= mark })
}

// CatchUp waits until the commits that are flushed were passed on, but no longer than patience: the
// flushed WAL may end in the middle of a record. It writes nothing.
func (r *Reader) CatchUp(ctx context.Context, patience time.Duration) error {
	var s sample
	if err := r.cfg.Pool.QueryRow(ctx, sqlSample).Scan(&s.next, &s.running, &s.flushed); err != nil {
		return err
	}
	r.visibility.add(s)
	deadline := time.Now().Add(patience)
	return r.await(ctx, func() bool { return r.position.Load() >= s.flushed || time.Now().After(deadline) })
}

func (r *Reader) await(ctx context.Context, reached func() bool) error {
	for !reached() {
		if err := r.Err(); err != nil {
			return err
		}
		if !broker.Wait(ctx, awaitPoll) {
			return fmt.Errorf("the last commits did not arrive: %w", context.Cause(ctx))
		}
	}
	return nil
}
