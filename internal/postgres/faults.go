package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// HoldConnections simulates an exhausted pool: it acquires all of the pool's connections except
// keepFree of them (at least 1), waiting for busy ones until ctx is done. It returns a function
// that releases them. On error, all are released.
func (db *DB) HoldConnections(ctx context.Context, keepFree int) (release func(), err error) {
	var taken []*pgxpool.Conn
	release = func() {
		for _, conn := range taken {
			conn.Release()
		}
	}
	for range int(db.pool.Config().MaxConns) - max(1, keepFree) {
		conn, err := Acquire(ctx, db.pool)
		if err != nil {
			release()
			return nil, fmt.Errorf("hold pool connections: %w", err)
		}
		taken = append(taken, conn)
	}
	return release, nil
}

// beginOutsidePool starts a transaction on a new connection outside the pool, and runs one
// statement in it, which may block. The server rolls it back when the connection closes, for
// whatever reason.
func (db *DB) beginOutsidePool(ctx context.Context, options pgx.TxOptions, sql string, args ...any) (*pgx.Conn, error) {
	conn, err := pgx.ConnectConfig(ctx, db.pool.Config().ConnConfig)
	if err != nil {
		return nil, openError(db.uri, err)
	}
	tx, err := conn.BeginTx(ctx, options)
	if err == nil {
		_, err = tx.Exec(ctx, sql, args...)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close(context.WithoutCancel(ctx)))
	}
	return conn, nil
}

// Snapshot is an open transaction that holds back the xmin horizon: vacuum cannot remove any row
// version that has died since it started, in any table of the database.
type Snapshot struct {
	db   *DB
	conn *pgx.Conn
}

// Horizon measures how far a Snapshot held vacuum back.
type Horizon struct {
	Transactions int64 // age of the snapshot's xmin, in transactions
	DeadTuples   int64 // dead tuples that VACUUM could not remove from stock or, without a schema, from all tables
}

// HoldSnapshot begins a REPEATABLE READ transaction and takes its snapshot.
func (db *DB) HoldSnapshot(ctx context.Context) (*Snapshot, error) {
	conn, err := db.beginOutsidePool(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, `select pg_current_snapshot()`)
	if err != nil {
		return nil, fmt.Errorf("hold a snapshot: %w", err)
	}
	return &Snapshot{db, conn}, nil
}

// Release measures the snapshot's effect and ends its transaction, even if measuring fails. To
// measure, it vacuums the stock table, or all tables for a user's service, and counts the dead
// tuples that remain.
func (s *Snapshot) Release(ctx context.Context) (Horizon, error) {
	h, err := s.horizon(ctx)
	return h, errors.Join(err, s.conn.Close(ctx))
}

const sqlHorizon = `
select (select age(backend_xmin)::bigint from pg_stat_activity where pid = $1),
       (select coalesce(sum(n_dead_tup), 0)::bigint from pg_stat_user_tables where $2 = '' or schemaname = $2 and relname = 'stock')`

func (s *Snapshot) horizon(ctx context.Context) (h Horizon, err error) {
	vacuum := "vacuum stock"
	if s.db.schema == "" {
		vacuum = "vacuum"
	}
	if _, err = s.db.pool.Exec(ctx, vacuum); err == nil {
		err = s.db.pool.QueryRow(ctx, sqlHorizon, s.conn.PgConn().PID(), s.db.schema).Scan(&h.Transactions, &h.DeadTuples)
	}
	if err != nil {
		return Horizon{}, fmt.Errorf("measure the held snapshot: %w", err)
	}
	return h, nil
}

// RowLock is a transaction that holds a lock on one row of the stock table.
type RowLock struct{ conn *pgx.Conn }

// LockRow locks the stock row of one SKU, waiting until ctx is done.
func (db *DB) LockRow(ctx context.Context, sku string) (*RowLock, error) {
	conn, err := db.beginOutsidePool(ctx, pgx.TxOptions{}, `select from stock where sku = $1 for update`, sku)
	if err != nil {
		return nil, fmt.Errorf("lock the stock of %s: %w", sku, err)
	}
	return &RowLock{conn}, nil
}

// sqlLockWaiters counts the schema's sessions, of any process, by the prefix of their application_name.
// It counts waits for any lock, since later waiters queue behind the first waiter and not behind
// the holder.
const sqlLockWaiters = `
select count(*) from pg_stat_activity where wait_event_type = 'Lock'
   and starts_with(application_name, split_part(current_setting('application_name'), ' ', 1) || ' ')`

// Release counts the run's sessions that are waiting for a lock, and ends the transaction even if
// that fails. It queries on its own connection, since the pool's may all be blocked.
func (l *RowLock) Release(ctx context.Context) (waiting int64, err error) {
	if err = l.conn.QueryRow(ctx, sqlLockWaiters).Scan(&waiting); err != nil {
		err = fmt.Errorf("count lock waiters: %w", err)
	}
	return waiting, errors.Join(err, l.conn.Close(ctx))
}
