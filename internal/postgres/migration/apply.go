package migration

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/postgres"

	"github.com/jackc/pgx/v5/pgconn"
)

// Target is the database that scripts are applied to.
type Target struct {
	Connect  func(context.Context) (*pgconn.PgConn, error)
	Database string // name of the database
	RoleMark string // the COMMENT put on each role that the scripts create, so that it can be found and dropped later
}

// Session applies scripts one after the other on one connection, as psql does with several files.
// It is not safe for concurrent use.
type Session struct {
	target         Target
	conn           *pgconn.PgConn // opened lazily
	mayCreateRoles bool           // a function or DO block seen so far may create roles, which must be marked
	omitted        Omissions      // what the current script has skipped
}

// NewSession returns a session that is not connected yet. The caller closes it.
func NewSession(t Target) *Session { return &Session{target: t} }

// Close closes the connection, which rolls back any transaction that a failed script left open.
func (s *Session) Close(ctx context.Context) {
	if s.conn != nil {
		_ = s.conn.Close(ctx) // nothing is left to commit
		s.conn = nil
	}
}

// connect opens a connection if there is none. It sets repeatable read, which markNewRoles needs,
// and lets commits return without waiting for the disk, since the database is disposable.
func (s *Session) connect(ctx context.Context) (err error) {
	if s.conn != nil {
		return nil
	}
	if s.conn, err = s.target.Connect(ctx); err != nil {
		return err
	}
	return s.conn.Exec(ctx, "SET default_transaction_isolation = 'repeatable read'; SET synchronous_commit = off").Close()
}

// Apply runs a script, and stops at the first error, which names the file and line. It returns the
// statements that it skipped while running; those that Read left out are not included.
func (s *Session) Apply(ctx context.Context, script *Script) (Omissions, error) {
	s.omitted = nil
	for _, u := range script.units {
		if err := s.applyUnit(ctx, u); err != nil {
			return nil, err
		}
		if u.dump {
			s.Close(ctx)
		} else if script.tool == flyway && script.IsDir { // Flyway resets both after each migration
			if err := s.conn.Exec(ctx, "RESET search_path; RESET ROLE").Close(); err != nil {
				return nil, inFile(u.file, err)
			}
		}
	}
	return s.omitted, nil
}

// SearchPath returns the search_path that the scripts have left set in the session; "" for none.
func (s *Session) SearchPath(ctx context.Context) (string, error) {
	if s.conn == nil {
		return "", nil
	}
	found, err := s.queryColumn(ctx, `SELECT setting FROM pg_catalog.pg_settings WHERE name = 'search_path' AND source = 'session' AND setting <> '""'`)
	return strings.Join(found, ""), err
}

// needsAutocommitCodes lists the SQLSTATEs of statements that work only outside a transaction block
// and that needsAutocommit cannot detect. In order: the use of a new enum value, ALTER TABLE with
// pending trigger events, a procedure that commits, and any other command that cannot run in a
// block. After one of them, applyUnit runs the unit again without a transaction.
var needsAutocommitCodes = []string{"55P04", "55006", "2D000", "25001"}

// sqlBegin starts a transaction that reads one snapshot, even after a script has run RESET ALL.
const sqlBegin = "BEGIN ISOLATION LEVEL REPEATABLE READ"

// applyUnit runs a unit in a transaction, as migration tools do, unless the unit or the server
// requires autocommit.
func (s *Session) applyUnit(ctx context.Context, u *unit) error {
	s.mayCreateRoles = s.mayCreateRoles || u.createsRoles
	if err := s.connect(ctx); err != nil {
		return err
	}
	if u.autocommit {
		return s.applyStatements(ctx, u)
	}
	if err := s.exec(ctx, sqlBegin); err != nil {
		return err
	}
	before := slices.Clone(s.omitted)
	err := s.applyStatements(ctx, u)
	if !slices.Contains(needsAutocommitCodes, postgres.SQLState(err)) {
		return err
	}
	if err := s.exec(ctx, "ROLLBACK"); err != nil {
		return err
	}
	s.omitted = before
	return s.applyStatements(ctx, u)
}

// applyStatements runs the statements of a unit, and commits a transaction that is open after them.
func (s *Session) applyStatements(ctx context.Context, u *unit) error {
	at := position{u.file, 1}
	for i := range u.statements {
		st := &u.statements[i]
		at.line = st.line
		reason, err := s.applyStatement(ctx, st)
		if err != nil {
			return locate(at, st, err)
		}
		if reason != "" {
			s.omitted.add(reason, at)
		}
	}
	if !s.inTransaction() {
		return nil
	}
	if err := s.exec(ctx, "COMMIT"); err != nil {
		return fmt.Errorf("%s: commit after this statement: %w", at, err)
	}
	return nil
}

// applyStatement runs a statement, or returns why it was skipped.
func (s *Session) applyStatement(ctx context.Context, st *statement) (reason string, err error) {
	switch st.kind {
	case copyIn:
		_, err = s.conn.CopyFrom(ctx, strings.NewReader(st.extra), st.sql)
		return "", err
	case reconnect:
		s.Close(ctx)
		return "", s.connect(ctx)
	case procedural:
		if s.mayCreateRoles && !st.autocommit {
			return "", s.markNewRoles(ctx, func() error { return s.exec(ctx, st.sql) })
		}
	case createRole:
		return s.createRole(ctx, st.sql)
	case alterRole:
		return s.alterRole(ctx, st)
	case privilege:
		return s.tryPrivilege(ctx, st.sql)
	case setRole:
		return s.setRole(ctx, st.sql)
	case ownDatabase:
		return s.tryPrivilege(ctx, st.sql+quoteName(s.target.Database)+st.extra)
	case ownedSchema:
		reason, err = s.tryPrivilege(ctx, st.sql)
		if reason == "" {
			return "", err
		}
		return "", s.exec(ctx, st.extra)
	case dumpBoilerplate:
		err = s.try(ctx, st.sql)
		if slices.Contains(harmlessInDump, postgres.SQLState(err)) {
			return "", nil
		}
		return "", err
	}
	return "", s.exec(ctx, st.sql)
}

// harmlessInDump are the SQLSTATEs that are ignored for a dumpBoilerplate statement: an undefined
// table, object, function or schema, a duplicate schema, a missing privilege, and a setting whose
// value the server lacks, such as a tablespace.
var harmlessInDump = []string{"42P01", "42704", "42883", "3F000", "42P06", "42501", "22023"}

// exec uses the extended protocol, in which the server rejects a second statement, so nothing runs
// that the scanner has not seen.
func (s *Session) exec(ctx context.Context, sql string) error {
	_, err := s.conn.ExecParams(ctx, sql, nil, nil, nil, nil).Close()
	return err
}

// try is exec for a statement whose failure must not abort the transaction.
func (s *Session) try(ctx context.Context, sql string) error {
	if !s.inTransaction() {
		return s.exec(ctx, sql)
	}
	if err := s.exec(ctx, "SAVEPOINT spillway_try"); err != nil {
		return err
	}
	failure := s.exec(ctx, sql)
	end := "RELEASE spillway_try"
	if failure != nil {
		end = "ROLLBACK TO spillway_try; " + end
	}
	if err := s.conn.Exec(ctx, end).Close(); err != nil {
		return err
	}
	return failure
}

func (s *Session) inTransaction() bool { return s.conn.TxStatus() != 'I' }

// queryColumn returns the first column of a query's rows.
func (s *Session) queryColumn(ctx context.Context, query string) (values []string, err error) {
	result := s.conn.ExecParams(ctx, query, nil, nil, nil, nil).Read()
	for _, row := range result.Rows {
		values = append(values, string(row[0]))
	}
	return values, result.Err
}

// locate adds the line to an error, and a remedy if one is known. The line is that of the statement
// unless the server reports a position.
func locate(at position, st *statement, err error) error {
	failure, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return fmt.Errorf("%s: %w", at, err)
	}
	charsLeft := int(failure.Position) // in characters, from 1
	for _, c := range st.sql {
		charsLeft--
		if charsLeft <= 0 {
			break
		}
		if c == '\n' {
			at.line++
		}
	}
	switch {
	case st.kind == copyIn && failure.Where != "":
		row, _, _ := strings.Cut(failure.Where, ":") // drops the row's values, which follow the colon
		return fmt.Errorf("%s: %w, at %s", at, err, row)
	case isMissingRole(err):
		return fmt.Errorf("%s: %w; create the role in an earlier file of setup.sql, which lasts only as long as the run's database", at, err)
	case MissingExtension(failure.Message) != "":
		return fmt.Errorf("%s: %s", at, MissingExtension(failure.Message))
	case failure.Hint != "":
		return fmt.Errorf("%s: %w; %s", at, err, failure.Hint)
	default:
		return fmt.Errorf("%s: %w", at, err)
	}
}

// unavailable matches the error of CREATE EXTENSION since PostgreSQL 15, also in a JSON log.
var unavailable = regexp.MustCompile(`extension \\?"([\w-]+)\\?" is not available`)

// MissingExtension returns the cause and the remedy if text quotes that error, and otherwise "".
func MissingExtension(text string) string {
	m := unavailable.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return fmt.Sprintf("this PostgreSQL lacks the extension %s; give a server that has it with --postgres, or leave it out of the schema", m[1])
}
