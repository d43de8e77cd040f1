//go:build servers

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// width is the partition width, large enough that no test spans two partitions.
const width = 1000 * time.Hour

// claimAt inserts one inbox claim, whose id starts with the given time.
func claimAt(t *testing.T, db *postgres.DB, seq int64, at time.Time) {
	t.Helper()
	exec(t, db, fmt.Sprintf(`insert into inbox (message_id, seq, instance) values ('%s', %d, 0)`, idAt(at, seq), seq))
}

func idAt(at time.Time, seq int64) string {
	ms := fmt.Sprintf("%012x", at.UnixMilli())
	return fmt.Sprintf("%s-%s-7000-8000-%012x", ms[:8], ms[8:], seq)
}

// sequences collects a stream of sequence numbers, in order.
func sequences(t *testing.T, read func(context.Context, func(int64) error) error) (seqs []int64) {
	t.Helper()
	err := read(t.Context(), func(seq int64) error {
		seqs = append(seqs, seq)
		return nil
	})
	must.Do(t, err)
	slices.Sort(seqs)
	return seqs
}

func TestPurge_deletesByIDTime(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{})
	now := time.Now()
	exec(t, db, fmt.Sprintf(`insert into inbox (message_id, seq, instance)
select ('%s' || lpad(to_hex(n), 12, '0'))::uuid, n, 0 from generate_series(1, 12000) n`, idAt(now.Add(-time.Hour), 0)[:24]))
	claimAt(t, db, 30_000, now.Add(-30*time.Minute))
	claimAt(t, db, 30_001, now)
	var gone []int64
	n, err := db.Purge(t.Context(), now.Add(-30*time.Minute), func(seqs []int64) { gone = append(gone, seqs...) })
	if err != nil || n != 12_000 || int64(len(gone)) != n {
		t.Errorf("purged %d, told of %d, %v; want 12000", n, len(gone), err)
	}
	if got := sequences(t, db.Claims); !slices.Equal(got, []int64{30_000, 30_001}) {
		t.Errorf("kept %v", got)
	}
}

func TestRollPartitions(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{InboxPartition: width})
	now := time.Now()
	this := now.Truncate(width)
	claimAt(t, db, 1, now)
	claimAt(t, db, 2, this.Add(2*width)) // in the second to last partition ahead
	claimAt(t, db, 3, this.Add(-width))  // in the default partition: too late for its own
	claimAt(t, db, 4, this.Add(3*width)) // in the last partition
	var gone []int64
	roll := func(at time.Time, keep time.Duration) (int64, error) {
		return db.RollPartitions(t.Context(), at, at.Add(-keep), width, func(seqs []int64) { gone = append(gone, seqs...) })
	}
	if n, err := roll(now, width); err != nil || n != 0 {
		t.Errorf("purged %d, %v; want nothing: every claim is fresh", n, err)
	}
	// Two widths on, the whole first partition is older than one width.
	if n, err := roll(this.Add(2*width), width); err != nil || n != 2 || !slices.Equal(gone, []int64{1, 3}) {
		t.Errorf("purged %d: %v, %v; want 1 with its partition and 3 by its claim's age", n, gone, err)
	}
	if got := sequences(t, db.Claims); !slices.Equal(got, []int64{2, 4}) {
		t.Errorf("kept %v, want 2 and 4", got)
	}
	claimAt(t, db, 5, this.Add(5*width)) // in a partition that the second roll created ahead
	claimAt(t, db, 6, now)               // its partition is gone
	if got := sequences(t, db.Claims); !slices.Equal(got, []int64{2, 4, 5, 6}) {
		t.Errorf("kept %v", got)
	}
}

// After a long database outage, there are claims for times that had no partition yet.
func TestRollPartitions_continuesAfterLatePartition(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{InboxPartition: width})
	later := time.Now().Truncate(width).Add(10 * width)
	claimAt(t, db, 1, later)
	roll := func(at time.Time) int64 {
		n, err := db.RollPartitions(t.Context(), at, at.Add(-width), width, func([]int64) {})
		if err != nil {
			t.Errorf("at %v: %v", at, err)
		}
		return n
	}
	if n := roll(later); n != 1 {
		t.Errorf("purged %d, want the one that lay with the rest, by its claim's age", n)
	}
	claimAt(t, db, 2, later.Add(width))
	if n := roll(later.Add(3 * width)); n != 1 {
		t.Errorf("purged %d, want the one in a partition that was still to be had", n)
	}
}

func TestRollPartitions_doesNotWaitForTransaction(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{InboxPartition: width})
	now := time.Now()
	claimAt(t, db, 1, now)
	tx := must.Get(db.Pool().Begin(t.Context()))(t)
	defer func() { _ = tx.Rollback(context.Background()) }()
	must.Get(tx.Exec(t.Context(), `select from inbox`))(t)
	later := now.Add(3 * width)
	roll := func() (int64, error) {
		return db.RollPartitions(t.Context(), later, later.Add(-width), width, func([]int64) {})
	}
	if n, err := roll(); !errors.Is(err, postgres.ErrInUse) || n != 0 {
		t.Errorf("purged %d, %v; want ErrInUse", n, err)
	}
	must.Do(t, tx.Rollback(t.Context()))
	if n, err := roll(); err != nil || n != 1 {
		t.Errorf("purged %d, %v; want the claim that was put off", n, err)
	}
}
