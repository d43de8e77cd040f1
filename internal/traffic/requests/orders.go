package requests

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/observe/attribution"
	"spillway/internal/sys/sparse"
)

// listing is what a query has returned.
type listing struct {
	requests sparse.Table[bool]
	probes   map[int64]bool
	strays   map[string]bool // keys that no request is known to have; only with request.key
}

// readOrders reads the orders, and then the pending events, and marks their requests. An event that is published
// in between is thus pending, or on the wire.
func (t *Tracker) readOrders(ctx context.Context) error {
	_ = t.wiring.Commits.CatchUp(ctx) // the audit comes after the reader has finished
	if err := t.readSwallowed(ctx); err != nil {
		return err
	}
	committed, err := t.queryCommitted(ctx)
	if err != nil {
		return err
	}
	pending, err := t.queryPending(ctx)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for seq := range int64(len(t.requests)) {
		t.at(seq).Listed, t.at(seq).Pending = committed.requests.At(seq), pending.requests.At(seq)
	}
	t.strayOrders = committed.strays
	t.strayPending = pending.strays
	return nil
}

func (t *Tracker) queryCommitted(ctx context.Context) (*listing, error) {
	return t.list(ctx, "service.committed", t.cfg.Profile.Service.Committed, true)
}

func (t *Tracker) queryPending(ctx context.Context) (*listing, error) {
	return t.list(ctx, "service.pending", t.cfg.Profile.Service.Pending, false)
}

// list runs a query whose first column names a request or is its key. hasKeys means that a second one is the key.
func (t *Tracker) list(ctx context.Context, name, query string, hasKeys bool) (*listing, error) {
	l := &listing{probes: map[int64]bool{}, strays: map[string]bool{}}
	return l, t.eachRow(ctx, name, query, func(first, second string) {
		named, _ := t.names.FindEncoded(first)
		t.mu.Lock()
		defer t.mu.Unlock()
		key := first
		if hasKeys && second != "" {
			key = second
			for _, seq := range named {
				t.learnKey(key, seq)
			}
		}
		if seq, known := t.known[key]; known {
			named = append(named, seq)
		} else if len(named) == 0 && t.cfg.Profile.Request.Key != "" {
			l.strays[key] = true
		}
		for _, seq := range named {
			if t.at(seq) != nil {
				l.requests.Set(seq, true)
			} else if t.began.IsZero() {
				l.probes[seq] = true
			}
		}
	})
}

// queryTimeout is enough for ten million rows.
const queryTimeout = 2 * time.Minute

// eachRow runs the query of a profile key, unless it is empty, and passes its first two columns as text.
func (t *Tracker) eachRow(ctx context.Context, key, query string, each func(first, second string)) error {
	if query == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	err := pgx.BeginTxFunc(ctx, t.cfg.Pool(), pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, query, pgx.QueryExecModeExec) // Err returns the error
		defer rows.Close()
		for rows.Next() {
			columns := append(slices.Clip(rows.RawValues()), nil, nil)
			each(asText(columns[0]), string(columns[1]))
		}
		return rows.Err()
	})
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

// asText decodes a bytea, in which many outboxes keep their payload.
func asText(column []byte) string {
	if digits, ok := bytes.CutPrefix(column, []byte(`\x`)); ok {
		if decoded, err := hex.AppendDecode(nil, digits); err == nil {
			column, _ = attribution.Decompress(decoded, attribution.MaxExpanded)
		}
	}
	return string(column)
}
