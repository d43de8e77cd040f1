package decoding

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgproto3"
)

// DefaultMaxRetained is four times PostgreSQL's default max_wal_size, and enough for some million commits.
const DefaultMaxRetained = 4 << 30

// confirm tells the server how far the commits were passed on.
func (r *Reader) confirm(ctx context.Context, requested bool) error {
	if atOnce := requested || (r.cfg.Standby && !r.open); !atOnce && time.Since(r.confirmedAt) < confirmInterval {
		return nil
	}
	position := r.position.Load()
	defer func() { r.confirmedAt = time.Now() }()
	if r.cfg.Owned {
		return r.sendStatus(position, position)
	}
	return r.confirmShared(ctx, position)
}

// confirmShared confirms a position without becoming a standby. The server takes any WAL sender for one whose
// name matches synchronous_standby_names and whose last status has a flush position (SyncRepGetCandidateStandbys,
// syncrep.c). But only a flush position lets it remove WAL. So the reader sends one only while its name cannot
// match, and withdraws it at once, since the setting may change.
func (r *Reader) confirmShared(ctx context.Context, position uint64) error {
	r.retainedFrom = cmp.Or(r.retainedFrom, position)
	if !r.mayMatchStandbyNames(ctx) {
		r.retainedFrom = position
		return r.sendStatus(position, position, 0)
	}
	if limit := cmp.Or(r.cfg.MaxRetained, DefaultMaxRetained); position-r.retainedFrom > limit {
		return fmt.Errorf("the server has kept more than %d MiB of WAL for the run, since its synchronous_standby_names could match spillway: "+
			"list the standbys there by name, or shorten the run", limit>>20)
	}
	return r.sendStatus(position, 0)
}

// mayMatchStandbyNames reports whether synchronous_standby_names may match the reader, or cannot be read.
func (r *Reader) mayMatchStandbyNames(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	var names string
	if err := r.cfg.Pool.QueryRow(ctx, "select lower(current_setting('synchronous_standby_names'))").Scan(&names); err != nil {
		return true
	}
	own := strings.ToLower(r.conn.ParameterStatus("application_name"))
	return strings.Contains(names, "*") || (own != "" && strings.Contains(names, own))
}

// sendStatus sends a standby status update for each flush position, in one write. pglogrepl cannot send the
// position 0, which means none: it replaces that with the write position.
func (r *Reader) sendStatus(written uint64, flushed ...uint64) error {
	now := time.Since(time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)).Microseconds() // PostgreSQL's epoch
	for _, position := range flushed {
		data := []byte{pglogrepl.StandbyStatusUpdateByteID}
		for _, field := range []uint64{written, position, position, uint64(now)} { // written, flushed, applied, clock
			data = binary.BigEndian.AppendUint64(data, field)
		}
		r.conn.Frontend().Send(&pgproto3.CopyData{Data: append(data, 0)}) // 0 asks for no reply
	}
	return r.conn.Frontend().Flush()
}
