package completion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"spillway/internal/envelope"
)

// checkTimeout bounds the checks before the load.
const checkTimeout = 30 * time.Second

// These errors continue a sentence that starts with the name of the query, such as "service.done.sql".
var (
	errQuery  = errors.New("must return these columns")
	errNoZone = errors.New("returns a timestamp without time zone; name the zone in which the service writes it, in select and in where, " +
		"as in processed_at at time zone 'UTC', or omit the time column")
	errNumberID = errors.New(`returns a number, not a message id; set service.done.key to its template in the message, such as "{{seq}}"`)
	errKeyInUse = errors.New("before the first message was sent, and it would count as handled; start the keys with {{run}}, in the message and in service.done.key, or delete the row")
)

// Check validates the queries against the current schema.
func (q *Queries) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	conn, err := q.Pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	statement, err := conn.Conn().Prepare(ctx, "", q.SQL)
	if err != nil {
		return fmt.Errorf("service.done.sql: %w", err)
	}
	if err := q.checkColumns(statement); err != nil {
		return fmt.Errorf("service.done.sql %w", err)
	}
	if err := q.checkVersions(ctx, conn.Conn()); err != nil {
		return err
	}
	return q.checkEffects(ctx, conn.Conn())
}

func (q *Queries) checkEffects(ctx context.Context, conn *pgx.Conn) error {
	if q.Effects == "" {
		return nil
	}
	statement, err := conn.Prepare(ctx, "", q.Effects)
	switch {
	case err != nil:
		return fmt.Errorf("service.done.effects: %w", err)
	case len(statement.Fields) != 2 || len(statement.ParamOIDs) > 0:
		return fmt.Errorf("service.done.effects %w: the message id or service.done.key, and the number of its effects", errQuery)
	case q.missingKey(statement):
		return fmt.Errorf("service.done.effects %w", errNumberID)
	}
	return nil
}

func (q *Queries) checkVersions(ctx context.Context, conn *pgx.Conn) error {
	if q.Versions == "" {
		return nil
	}
	statement, err := conn.Prepare(ctx, "", q.Versions)
	switch {
	case err != nil:
		return fmt.Errorf("service.done.versions: %w", err)
	case len(statement.Fields) != 2 || len(statement.ParamOIDs) > 0 || !isNumber(statement.Fields[1]):
		return fmt.Errorf("service.done.versions %w: the order, and its version as an integer", errQuery)
	default:
		return nil
	}
}

func isNumber(column pgconn.FieldDescription) bool {
	return slices.Contains([]uint32{pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.NumericOID}, column.DataTypeOID)
}

// checkColumns checks the columns and parameters of service.done.sql.
func (q *Queries) checkColumns(statement *pgconn.StatementDescription) error {
	n := len(statement.Fields)
	isKeyAndTime := n == 2 && statement.Fields[1].DataTypeOID == pgtype.TimestamptzOID
	hasValidColumns := n == 1 || isKeyAndTime
	switch {
	case n == 2 && statement.Fields[1].DataTypeOID == pgtype.TimestampOID:
		return errNoZone
	case !hasValidColumns, len(statement.ParamOIDs) > 1:
		return fmt.Errorf("%w: the message id or service.done.key, and optionally its time (timestamptz); its only parameter may be $1, the earliest time to return", errQuery)
	case q.missingKey(statement):
		return errNumberID
	default:
		return nil
	}
}

// missingKey reports whether service.done.key is needed but unset: the first column is a number, so
// it cannot hold message ids.
func (q *Queries) missingKey(statement *pgconn.StatementDescription) bool {
	return q.Key.Value == "" && isNumber(statement.Fields[0])
}

// CheckNoRunKeys fails if the tables contain a key of the run before its first message is sent, for
// example from seed data.
func (q *Queries) CheckNoRunKeys(ctx context.Context) error {
	if q.Key.UniqueToRun() { // no earlier row can have such a key
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	match := q.Key.Matcher(q.Run)
	used := "" // the first key of the run that a query returns
	note := func(key string) {
		if used == "" && match(key) != envelope.NoSeq {
			used = key
		}
	}
	err := q.inReadOnlyTx(ctx, func(tx pgx.Tx) error {
		if err := q.eachHandled(ctx, tx, q.earliest(), func(key string, _ time.Time) { note(key) }); err != nil {
			return err
		}
		return q.eachEffectCount(ctx, tx, func(key string, n int64) {
			if n > 0 {
				note(key)
			}
		})
	})
	switch {
	case err != nil:
		return fmt.Errorf("service.done: %w", err)
	case used != "":
		return fmt.Errorf("service.done returns the key %q %w", used, errKeyInUse)
	default:
		return nil
	}
}
