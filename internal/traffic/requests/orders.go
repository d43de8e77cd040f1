package requests

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate/orders"
)

// storedOrders is what the database says about the requests at one moment.
type storedOrders struct {
	from               string // see result.Requests.OrdersFrom; "" if the database was not read
	committed, pending sparse.Table[bool]
}

// readOrders reads the orders, and then the pending events. An event that is published in between is
// thus pending, or on the wire.
func (t *Tracker) readOrders(ctx context.Context) (o storedOrders, err error) {
	s := &t.cfg.Profile.Service
	o.from = result.OrdersFromQuery
	if s.Committed == "" {
		o.from, o.committed = t.inferOrders(ctx)
	} else if o.committed, err = t.queryCommitted(ctx); err != nil {
		return storedOrders{}, err
	}
	err = t.eachRow(ctx, "service.pending", s.Pending, func(first, _ string) {
		t.mu.Lock()
		defer t.mu.Unlock()
		named := t.names.Find(first)
		if seq, ok := t.known[first]; ok {
			named = []int64{seq}
		}
		for _, seq := range named {
			if t.at(seq) != nil {
				o.pending.Set(seq, true)
			}
		}
	})
	if err != nil {
		return storedOrders{}, err
	}
	return o, nil
}

func (t *Tracker) queryCommitted(ctx context.Context) (committed sparse.Table[bool], err error) {
	err = t.eachRow(ctx, "service.committed", t.cfg.Profile.Service.Committed, func(first, key string) {
		named := t.names.Find(first)
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, seq := range named {
			t.learnKey(key, seq)
			if t.at(seq) != nil {
				committed.Set(seq, true)
			}
		}
	})
	return committed, err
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
			return string(decoded)
		}
	}
	return string(column)
}

// inferOrders finds the orders without a query: from the commits, or else from the responses.
func (t *Tracker) inferOrders(ctx context.Context) (from string, committed sparse.Table[bool]) {
	_ = t.wiring.Commits.CatchUp(ctx) // the audit comes after the reader has finished
	t.mu.Lock()
	defer t.mu.Unlock()
	needed := t.orderShapes()
	from = result.OrdersFromCommits
	if needed == 0 {
		from = result.OrdersFromResponses
	}
	for seq := range t.requests {
		if r := &t.requests[seq]; needed == 0 && r.class == orders.Accepted || needed != 0 && r.shapes(math.MaxInt64)&needed == needed {
			committed.Set(int64(seq), true)
		}
	}
	return from, committed
}
