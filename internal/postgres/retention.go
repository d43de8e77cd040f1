package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// This file deletes old claims, which are the inbox's rows: one for each message that was
// processed. A message id starts with its due time in milliseconds (UUID version 7, RFC 9562, 5.7),
// so a time range is a range of the primary key. Old claims can therefore be deleted without
// another index, or dropped as a partition. Ids without a timestamp would be scattered over the key
// range.

// ErrInUse is returned when the inbox could not be locked in time. The next purge does the rest.
var ErrInUse = errors.New("the inbox is in use")

const (
	// partitionsAhead is how many future partitions exist, so that new claims still have a
	// partition if RollPartitions is called late.
	partitionsAhead = 3
	// partitionPrefix starts a partition's name. Its lower bound follows, in Unix milliseconds.
	partitionPrefix = "inbox_"
	// purgeRows is the maximum number of claims that one statement deletes.
	purgeRows = 10_000
	// purgeLockTimeout bounds the wait for the lock that adding or dropping a partition needs,
	// since the workers' inserts queue behind that wait.
	purgeLockTimeout = "200ms"
)

// sqlPartitionInbox recreates the inbox as a partitioned table. Its default partition takes claims
// that arrive after their own partition was dropped.
const sqlPartitionInbox = `
alter table inbox rename to inbox_plain;
create table inbox (like inbox_plain including defaults) partition by range (message_id);
alter table inbox add primary key (message_id);
drop table inbox_plain;
create table inbox_rest partition of inbox default`

// partitionInbox partitions the empty inbox of a new schema into time ranges of the given width.
func partitionInbox(ctx context.Context, tx pgx.Tx, now time.Time, width time.Duration) error {
	if _, err := tx.Exec(ctx, sqlPartitionInbox); err != nil {
		return fmt.Errorf("partition the inbox: %w", err)
	}
	for _, from := range partitionBounds(now, width) {
		if err := addPartition(ctx, tx, from, width); err != nil {
			return err
		}
	}
	return nil
}

// partitionBounds returns the lower bounds of the partitions that should exist.
func partitionBounds(now time.Time, width time.Duration) []time.Time {
	bounds := make([]time.Time, partitionsAhead+1)
	for i := range bounds {
		bounds[i] = now.Truncate(width).Add(time.Duration(i) * width)
	}
	return bounds
}

// addPartition creates a partition if it is missing. It attaches a separate table, since CREATE
// TABLE ... PARTITION OF would block claims.
func addPartition(ctx context.Context, tx pgx.Tx, from time.Time, width time.Duration) error {
	name := pgx.Identifier{partitionPrefix + strconv.FormatInt(from.UnixMilli(), 10)}.Sanitize()
	var exists bool
	if err := tx.QueryRow(ctx, `select to_regclass($1) is not null`, name).Scan(&exists); err != nil || exists {
		return err
	}
	_, err := tx.Exec(ctx, fmt.Sprintf(`create table %s (like inbox including all); alter table inbox attach partition %[1]s for values from ('%s') to ('%s')`,
		name, firstID(from), firstID(from.Add(width))))
	if err != nil {
		return fmt.Errorf("add a partition of the inbox: %w", err)
	}
	return nil
}

// firstID returns the lowest id whose time is not before t.
func firstID(t time.Time) string {
	var id pgtype.UUID
	binary.BigEndian.PutUint64(id.Bytes[:8], uint64(t.UnixMilli())<<16)
	id.Valid = true
	return id.String()
}

// Purge deletes the claims (inbox rows) of messages that were due before cutoff. It calls onDelete
// with the sequence numbers of each deleted batch, and returns the number deleted, even on error.
func (db *DB) Purge(ctx context.Context, cutoff time.Time, onDelete func(seqs []int64)) (n int64, err error) {
	const query = `
delete from inbox where message_id in (select message_id from inbox where message_id < $1 order by message_id limit $2)
returning seq`
	for {
		seqs, err := queryColumn[int64](ctx, db.pool, query, firstID(cutoff), purgeRows)
		if err != nil {
			return n, fmt.Errorf("purge the inbox: %w", err)
		}
		onDelete(seqs)
		n += int64(len(seqs))
		if len(seqs) < purgeRows {
			return n, nil
		}
	}
}

// RollPartitions creates the upcoming partitions, drops those whose ids are all from before cutoff,
// and deletes the claims made before cutoff from the default partition. width is the time range of
// one partition. It calls onDelete with the sequence numbers of each deleted batch, and returns the
// number deleted, even on error. After ErrInUse, the next call does the rest.
func (db *DB) RollPartitions(ctx context.Context, now, cutoff time.Time, width time.Duration, onDelete func(seqs []int64)) (n int64, err error) {
	if err := db.addPartitions(ctx, now, width); err != nil {
		return 0, err
	}
	names, err := db.partitionsBefore(ctx, cutoff.Add(-width))
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		seqs, err := db.dropPartition(ctx, name)
		if err != nil {
			return n, err
		}
		onDelete(seqs)
		n += int64(len(seqs))
	}
	late, err := db.purgeDefault(ctx, cutoff)
	if err != nil {
		return n, err
	}
	onDelete(late)
	return n + int64(len(late)), nil
}

// addPartitions creates the missing partitions, each in its own transaction. If the last purge was
// long ago, the default partition may already hold claims in the range of a missing partition. The
// server then refuses to attach that partition, so it is skipped, and purgeDefault deletes its
// claims later.
func (db *DB) addPartitions(ctx context.Context, now time.Time, width time.Duration) error {
	for _, from := range partitionBounds(now, width) {
		err := db.withLockTimeout(ctx, func(tx pgx.Tx) error { return addPartition(ctx, tx, from, width) })
		if err != nil && SQLState(err) != checkViolation {
			return err
		}
	}
	return nil
}

// checkViolation is the SQLSTATE for attaching a partition whose rows are in the default partition,
// and for a row that violates a check constraint.
const checkViolation = "23514"

// withLockTimeout runs a transaction that waits at most purgeLockTimeout for a lock.
func (db *DB) withLockTimeout(ctx context.Context, work func(pgx.Tx) error) error {
	err := pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `set local lock_timeout = '`+purgeLockTimeout+`'`); err != nil {
			return err
		}
		return work(tx)
	})
	if SQLState(err) == "55P03" {
		return fmt.Errorf("%w: no lock within %s", ErrInUse, purgeLockTimeout)
	}
	return err
}

// partitionsBefore returns the partitions whose lower bound is at or before t, oldest first.
func (db *DB) partitionsBefore(ctx context.Context, t time.Time) (names []string, err error) {
	const query = `select c.relname from pg_inherits i join pg_class c on c.oid = i.inhrelid where i.inhparent = 'inbox'::regclass order by 1`
	partitions, err := queryColumn[string](ctx, db.pool, query)
	if err != nil {
		return nil, fmt.Errorf("list the inbox's partitions: %w", err)
	}
	for _, name := range partitions {
		from, err := strconv.ParseInt(strings.TrimPrefix(name, partitionPrefix), 10, 64)
		if err == nil && from <= t.UnixMilli() { // the default partition has no number
			names = append(names, name)
		}
	}
	return names, nil
}

// dropPartition drops a partition, and returns the sequence numbers that it held.
func (db *DB) dropPartition(ctx context.Context, name string) (seqs []int64, err error) {
	table := pgx.Identifier{name}.Sanitize()
	err = db.withLockTimeout(ctx, func(tx pgx.Tx) error {
		if seqs, err = queryColumn[int64](ctx, tx, `select seq from `+table); err == nil {
			_, err = tx.Exec(ctx, `drop table `+table)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("drop the inbox's partition %s: %w", name, err)
	}
	return seqs, nil
}

// purgeDefault deletes the claims made before t from the default partition. It ignores the time in
// their ids, which has usually expired on arrival, so they would be deleted at once.
func (db *DB) purgeDefault(ctx context.Context, t time.Time) ([]int64, error) {
	seqs, err := queryColumn[int64](ctx, db.pool, `delete from inbox_rest where claimed_at < $1 returning seq`, t)
	if err != nil {
		return nil, fmt.Errorf("purge the inbox: %w", err)
	}
	return seqs, nil
}
