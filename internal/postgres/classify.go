package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Class says whether retrying an operation can succeed. The zero value is no class, so that an
// unset Class is never taken for harmless.
type Class uint8

const (
	_ Class = iota
	// Transient: a retry may succeed; the cause is the server's state or the network.
	Transient
	// Permanent: every attempt with the same input fails in the same way.
	Permanent
	// Unknown: an unclassified error, which is treated as a new defect.
	Unknown
)

// String returns the class's name in lower case.
func (c Class) String() string { return [...]string{"none", "transient", "permanent", "unknown"}[c] }

// Classify returns the class of a database or driver error, and 0 for nil. The SQLSTATE takes
// precedence over the driver's wrapping. Syntax errors and missing tables (class 42) are Unknown: a
// deployment may be about to fix them, but they need attention.
func Classify(err error) Class {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrInvalidInput):
		return Permanent
	case errors.Is(err, ErrCommitUnknown), missedPartition(err):
		return Transient
	}
	if code := SQLState(err); code != "" {
		return classifyCode(code)
	}
	if errors.Is(err, ErrNoConnection) || lostConnection(err) || timedOut(err) {
		return Transient
	}
	return Unknown
}

// classifyCode classifies by SQLSTATE, falling back to its class, the first two characters
// (PostgreSQL 18, appendix A).
func classifyCode(code string) Class {
	switch code {
	case "55P03", // lock_not_available
		"57014", // query_canceled: statement_timeout, or our own cancel after a time-out
		"57P01", // admin_shutdown, pg_terminate_backend
		"57P02", // crash_shutdown: another backend crashed
		"57P03", // cannot_connect_now: starting up or shutting down
		"57P05", // idle_session_timeout
		"25P03", // idle_in_transaction_session_timeout
		"25P04", // transaction_timeout, from version 17
		"25006": // read_only_sql_transaction: a fail-over left this connection on the old primary
		return Transient
	}
	switch code[:min(2, len(code))] {
	case "08", // connection exception
		"40", // transaction rollback: serialisation failure, deadlock
		"53": // insufficient resources: too many connections, disk full, out of memory
		return Transient
	case "22", // data exception
		"23": // integrity constraint violation
		return Permanent
	default:
		return Unknown
	}
}

// missedPartition reports whether a row was routed to the default partition while its own partition
// was being attached. A retry finds the new partition. Unlike a table's own check constraint, a
// partition constraint has no name (PostgreSQL 18, ExecPartitionCheckEmitError).
func missedPartition(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pg.Code == checkViolation && pg.TableName != "" && pg.ConstraintName == ""
}

// timedOut reports whether err is a deadline or a cancelled context, including the handler's own.
func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || pgconn.Timeout(err)
}

// lostConnection reports whether a connection failed, was closed or broke.
func lostConnection(err error) bool {
	var connect *pgconn.ConnectError
	var network net.Error
	hasFailed := errors.As(err, &connect) || errors.As(err, &network)
	isClosed := errors.Is(err, net.ErrClosed) || errors.Is(err, pgconn.ErrConnClosed)
	return hasFailed || isClosed || isEOF(err)
}

func isEOF(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// CommitError interprets the error of a step that included a COMMIT. A plain ERROR from the server,
// a ROLLBACK response, or a failure before anything was sent means that nothing was committed, and
// is returned unchanged. Anything else (a broken connection, a FATAL during shutdown, a timeout)
// leaves the outcome unknown, and is wrapped in ErrCommitUnknown.
func CommitError(err error) error {
	var pg *pgconn.PgError
	switch {
	case err == nil:
		return nil
	case pgconn.SafeToRetry(err) || errors.Is(err, ErrNoConnection) || errors.Is(err, pgx.ErrTxCommitRollback):
		return err
	case errors.As(err, &pg) && severity(pg) == "ERROR":
		return err
	default:
		return fmt.Errorf("%w: %w", ErrCommitUnknown, err)
	}
}

// severity returns the severity in English whatever the server's language.
func severity(pg *pgconn.PgError) string {
	if pg.SeverityUnlocalized != "" {
		return pg.SeverityUnlocalized
	}
	return strings.ToUpper(pg.Severity)
}

// ReadCommitted is PostgreSQL's default isolation level, which all of spillway's statements on a
// run's tables are written for.
const ReadCommitted = "read committed"

// NotSerializable reports whether err is a serialisation failure (SQLSTATE 40001). These occur only
// at isolation levels above "read committed".
func NotSerializable(err error) bool { return SQLState(err) == "40001" }

// Isolation returns the default isolation level. It is "read committed" unless
// default_transaction_isolation is set for the server, the database or the user.
func Isolation(ctx context.Context, pool *pgxpool.Pool) (level string, err error) {
	return queryValue[string](ctx, pool, "read the isolation level", `select current_setting('default_transaction_isolation')`)
}
