package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Errors caused by the environment. Their text starts the message that a user reads.
var (
	// ErrBadURI is returned for an address that cannot be parsed, or that names a file that cannot
	// be read.
	ErrBadURI = errors.New("invalid PostgreSQL address")
	// ErrUnreachable is returned when no connection could be established: connection refused,
	// timeout, DNS failure, or a server that is starting up or shutting down.
	ErrUnreachable = errors.New("PostgreSQL cannot be reached")
	// ErrHandshake is returned when the server responded but no session was established, for
	// example because it lacks the TLS that the address requires, or does not know a parameter.
	ErrHandshake = errors.New("the PostgreSQL handshake failed")
	// ErrSharedSession is returned for a pooler that shares a session among clients, so that
	// session settings such as the run's schema do not persist.
	ErrSharedSession = errors.New("PostgreSQL is behind a pooler that shares sessions")
	// ErrLoginRefused is returned when the server rejected the user, the password or the client's
	// address.
	ErrLoginRefused = errors.New("PostgreSQL refused the login")
	// ErrPermissionDenied is returned when the user lacks a privilege that the run needs.
	ErrPermissionDenied = errors.New("the PostgreSQL user lacks a privilege")
	// ErrNoDatabase is returned when the server has no database of that name.
	ErrNoDatabase = errors.New("the PostgreSQL database does not exist")
	// ErrFull is returned when the server has no free connections.
	ErrFull = errors.New("PostgreSQL has no free connections")
	// ErrTooOld is returned for a server below MinVersion.
	ErrTooOld = errors.New("PostgreSQL is too old")
	// ErrSchemaTaken is returned when the schema holds tables that are not spillway's, or messages
	// of another run.
	ErrSchemaTaken = errors.New("the PostgreSQL schema is already in use")
)

// Errors of individual operations.
var (
	// ErrNoSchema is returned by methods that need the run's schema if the DB was opened without
	// one.
	ErrNoSchema = errors.New("the database was opened without a schema")
	// ErrBadSchema is returned for a schema name that PostgreSQL would truncate.
	ErrBadSchema = errors.New("the schema name is too long")
	// ErrInvalidInput marks a value that the tables cannot hold, detected before anything was sent.
	// It is permanent.
	ErrInvalidInput = errors.New("the value cannot be stored")
	// ErrNoConnection is returned when no connection could be acquired, so nothing was sent. It is
	// transient.
	ErrNoConnection = errors.New("no database connection")
	// ErrCommitUnknown is returned when a COMMIT was sent and its response was lost: the
	// transaction may or may not have committed. It is transient: the next attempt either finds the
	// claim or creates it.
	ErrCommitUnknown = errors.New("the outcome of the COMMIT is unknown")
)

// openError builds the user-facing error for a failed connection: what, where, why, and what to do.
func openError(uri string, err error) error {
	user, database := userAndDatabase(uri)
	cause := rootCause(err)
	switch code := SQLState(err); {
	case code == "28P01" || code == "28000":
		return fmt.Errorf("%w: %s, user %q: %w; check user, password and pg_hba.conf", ErrLoginRefused, serverName(uri), user, cause)
	case code == "3D000":
		return fmt.Errorf("%w: %s has no database %q: %w; create it or name another", ErrNoDatabase, serverName(uri), database, cause)
	case code == "42501":
		return fmt.Errorf("%w: %s, user %q: %w; GRANT CONNECT ON DATABASE to it", ErrPermissionDenied, serverName(uri), user, cause)
	case strings.HasPrefix(code, "53"):
		return fmt.Errorf("%w: %s: %w; close other clients or raise max_connections", ErrFull, serverName(uri), cause)
	case code == "" && !responded(err), strings.HasPrefix(code, "57P"):
		return fmt.Errorf("%w: %s: %w; check that it is running and accepts connections%s", ErrUnreachable, serverName(uri), cause, envHint())
	default:
		return fmt.Errorf("%w: %s: %w; check the sslmode, certificates and other parameters of the address%s", ErrHandshake, serverName(uri), cause, envHint())
	}
}

// responded reports whether a server responded: the error is not a DNS failure, a network error, a
// timeout or EOF.
func responded(err error) bool {
	var dnsErr *net.DNSError
	var opErr *net.OpError
	isAbandoned := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	isDNSError := errors.As(err, &dnsErr)
	isNetworkError := errors.As(err, &opErr) && opErr.Op != "remote error" // "remote error" is a TLS alert, which is a response
	isUnreachable := isDNSError || isNetworkError
	return !isAbandoned && !isUnreachable && !isEOF(err)
}

// envHint returns a suffix for an error message that lists the PG* connection variables that are
// set, since they may be meant for another project. It returns "" if there are none.
func envHint() string {
	var names []string
	for _, name := range [...]string{
		"PGHOST", "PGPORT", "PGSERVICE", "PGSERVICEFILE", "PGCONNECT_TIMEOUT", "PGOPTIONS", "PGTZ", "PGTARGETSESSIONATTRS", "PGSSLMODE", "PGSSLROOTCERT",
		"PGSSLCERT", "PGSSLKEY", "PGSSLCERTMODE", "PGSSLNEGOTIATION", "PGSSLSNI", "PGMINPROTOCOLVERSION", "PGMAXPROTOCOLVERSION", "PGCHANNELBINDING", "PGREQUIREAUTH",
	} {
		if os.Getenv(name) != "" {
			names = append(names, "$"+name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; settings missing from the address come from the environment: " + strings.Join(names, ", ")
}

// badURI builds the error for an address that cannot be parsed. It omits the driver's message,
// which may fail to mask the password, and keeps only the error about an unreadable file, if there
// is one.
func badURI(uri string, err error) error {
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%w: %s: %w%s", ErrBadURI, Redact(uri), file, envHint())
	}
	return fmt.Errorf("%w: %s; check its syntax, port, sslmode and the files that it names%s", ErrBadURI, Redact(uri), envHint())
}

// SQLState returns the five-character code of the server's error; "" when the server sent none.
func SQLState(err error) string {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code
	}
	return ""
}

// rootCause returns the innermost error, whose text has no address or line break; the driver's own
// text repeats both for each address that it tried. Of joined errors it follows the last, which is
// the last address tried.
func rootCause(err error) error {
	var pg *pgconn.PgError
	for err != nil && !errors.As(err, &pg) {
		next := unwrapLast(err)
		if next == nil {
			return err
		}
		err = next
	}
	return pg
}

func unwrapLast(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		if errs := joined.Unwrap(); len(errs) > 0 {
			return errs[len(errs)-1]
		}
		return nil
	}
	return errors.Unwrap(err)
}
