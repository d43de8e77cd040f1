package migration

import (
	"errors"
	"regexp"
	"strings"
)

// statement is one SQL statement and how it is to be applied.
type statement struct {
	kind       kind
	sql        string
	extra      string // its meaning depends on kind; see the constants
	line       int
	autocommit bool       // cannot run in the session's transaction
	roles      [][]string // for alterRole: the roles that the statement names; a membership has two lists, granted roles and members
}

type kind uint8

const (
	ordinary        kind = iota
	skipped              // never runs; extra is the reason
	copyIn               // COPY FROM stdin; extra is the data
	reconnect            // psql's \connect
	procedural           // may run a function body, which may create roles
	createRole           // skipped if the role exists or may not be created
	alterRole            // runs only if the scripts created all roles in one of its lists
	privilege            // grants or changes an owner; skipped if a role is missing or the user may not run it
	setRole              // skipped like privilege
	ownDatabase          // names a database, so the run's is put between sql and extra; skipped like privilege
	ownedSchema          // CREATE SCHEMA ... AUTHORIZATION; extra is the statement without the owner
	dumpBoilerplate      // pg_dump boilerplate that may fail in a fresh database or another version; psql would carry on
)

var (
	errServerWide   = errors.New("this statement changes the whole server, not only the run's database; remove it")
	errSubscription = errors.New("a subscription connects to another database; remove it, or dump with --no-subscriptions")
	errProgram      = errors.New("COPY with PROGRAM runs a shell command on the server; put the rows into the file with COPY FROM stdin")
	errCopyToFile   = errors.New("COPY TO writes a file on the server; remove it")
	errDblink       = errors.New("dblink connects to another database; remove the call, since the run creates its own database")
)

// Patterns for the bodies of DO blocks and functions.
var (
	bodyProgram    = regexp.MustCompile(`(?is)\bcopy\b[^;]*\b(?:from|to)\s+program\s*(?:e?'|\$|%)`)
	bodyDblink     = regexp.MustCompile(`(?i)\bdblink(?:_exec|_connect|_connect_u)?\s*\(`)
	bodyCreateRole = regexp.MustCompile(`(?i)\bcreate\s+(?:role|user|group)\b`)
	bodyCommit     = regexp.MustCompile(`(?i)\bcommit\s*;`)
)

// classify decides how a statement is applied, or returns an error if it is forbidden.
func classify(it item, dump bool) (statement, error) {
	st := statement{sql: it.text, line: it.line, autocommit: needsAutocommit(it)}
	if err := checkForbidden(it); err != nil {
		return st, err
	}
	switch ts := it.tokens; {
	case ts.startsWith("COPY") && ts.contains("FROM STDIN"):
		st.kind = copyIn
	case preparesDropDatabase(it):
		st.kind = skipped
		st.extra = omitDatabaseStatement
	case ts.startsWith("DO", "SELECT", "CALL"):
		st.kind = procedural
	case ts.startsWith("INSERT"):
	case classifyDatabase(&st, ts), classifyRole(&st, ts), classifyPrivilege(&st, ts):
	case dump && isDumpBoilerplate(ts):
		st.kind = dumpBoilerplate
	}
	return st, nil
}

func checkForbidden(it item) error {
	switch ts := it.tokens; {
	case ts.startsWith("ALTER SYSTEM", "CREATE TABLESPACE", "ALTER TABLESPACE", "DROP TABLESPACE", "PREPARE TRANSACTION"):
		return errServerWide
	case ts.startsWith("CREATE SUBSCRIPTION"):
		return errSubscription
	case ts.startsWith("COPY") && ts.contains("FROM PROGRAM", "TO PROGRAM"), ts.startsWith("DO") && bodyProgram.MatchString(it.text):
		return errProgram
	case ts.startsWith("COPY") && ts.contains("TO") && !ts.contains("TO STDOUT"):
		return errCopyToFile
	case ts.startsWith("DO", "SELECT", "WITH", "INSERT", "UPDATE", "DELETE", "CREATE TABLE") && callsDblink(it.text):
		return errDblink
	default:
		return nil
	}
}

func callsDblink(sql string) bool { // the pattern alone is slow on megabytes of rows
	return (strings.Contains(sql, "dblink") || strings.Contains(sql, "DBLINK")) && bodyDblink.MatchString(sql)
}

// preparesDropDatabase reports whether a statement ends sessions or edits the catalogue of databases.
// Scripts do that before DROP DATABASE, and it would affect the user's real database, which they
// name, instead of the run's.
func preparesDropDatabase(it item) bool {
	return it.tokens.startsWith("UPDATE pg_database", "UPDATE pg_catalog . pg_database") ||
		(it.tokens.startsWith("SELECT", "WITH") && hasWord(it.text, "pg_terminate_backend", "pg_cancel_backend"))
}

// hasWord reports whether a statement has one of the words outside quotes and comments, at any depth.
func hasWord(sql string, words ...string) bool {
	for s := newScanner(sql); s.pos < len(sql); {
		start := s.pos
		if _, err := s.advance(); err != nil {
			return false
		}
		if (token{text: sql[start:s.pos]}).is(words...) {
			return true
		}
	}
	return false
}

// needsAutocommit reports whether a statement controls transactions itself, or cannot run in one.
func needsAutocommit(it item) bool {
	ts := it.tokens
	switch {
	case ts.startsWith("BEGIN", "START TRANSACTION", "COMMIT", "END", "ABORT", "VACUUM", "DISCARD ALL", "REINDEX SCHEMA"):
		return true
	case ts.startsWith("ROLLBACK"):
		return !ts.contains("TO")
	case ts.startsWith("CREATE INDEX", "CREATE UNIQUE INDEX", "DROP INDEX", "REINDEX", "ALTER TABLE"):
		return ts.contains("CONCURRENTLY")
	case ts.startsWith("DO"):
		return bodyCommit.MatchString(it.text)
	default:
		return false
	}
}

func mentionsCreateRole(it item) bool {
	return it.tokens.startsWith("DO", "CREATE FUNCTION", "CREATE PROCEDURE", "CREATE OR REPLACE") && bodyCreateRole.MatchString(it.text)
}

// classifyDatabase redirects the settings and privileges of any database to the run's database, and
// skips all other statements that name a database. Like classifyRole and classifyPrivilege, it
// updates st and reports whether it recognised the statement.
func classifyDatabase(st *statement, ts tokens) bool {
	on := ts.index("ON DATABASE")
	namesDatabase := on > 0 && on+3 < len(ts) && !ts.at(on+2).is("TO", "FROM")
	switch {
	case ts.startsWith("ALTER DATABASE") && ts.at(3).is("SET", "RESET") && !ts.at(4).is("TABLESPACE"):
		st.replaceWithDatabase(ts[2].offset, ts[2].end(), "")
	case ts.startsWith("GRANT", "REVOKE") && namesDatabase:
		names := ts.list(on + 2)
		st.replaceWithDatabase(names[0].offset, max(names[0].end(), names[len(names)-1].end()), "")
	case ts.startsWith("CREATE DATABASE", "DROP DATABASE", "ALTER DATABASE", "COMMENT ON DATABASE"), ts.startsWith("SECURITY LABEL") && on > 0:
		st.kind = skipped
		st.extra = omitDatabaseStatement
	default:
		return false
	}
	return true
}

// replaceWithDatabase arranges for the bytes [from:to] of the statement to be replaced by prefix
// and the name of the run's database.
func (st *statement) replaceWithDatabase(from, to int, prefix string) {
	st.kind, st.sql, st.extra = ownDatabase, st.sql[:from]+prefix, st.sql[to:]
}

// classifyRole handles statements on roles, which all databases of a server share.
func classifyRole(st *statement, ts tokens) bool {
	switch {
	case ts.at(0).is("CREATE", "ALTER", "DROP") && ts.at(1).is("ROLE", "USER", "GROUP") && !ts.contains("MAPPING FOR", "MAPPING IF"):
		classifyRoleDefinition(st, ts)
	case ts.startsWith("DROP OWNED BY", "REASSIGN OWNED BY"):
		st.kind, st.roles = alterRole, [][]string{ts.list(3).names()}
	case ts.startsWith("GRANT", "REVOKE") && !ts.contains("ON"): // a membership, which disappears when either of its roles is dropped
		granted := ts.list(max(1, ts.index("OPTION FOR")+2))
		members := ts.list(ts.index("TO", "FROM") + 1)
		st.kind, st.roles = alterRole, [][]string{granted.names(), members.names()}
	case ts.startsWith("COMMENT ON ROLE"), ts.startsWith("SECURITY LABEL") && ts.contains("ON ROLE"):
		st.kind = skipped
		st.extra = omitForeignRole
	default:
		return false
	}
	return true
}

// classifyRoleDefinition handles CREATE, ALTER and DROP ROLE.
func classifyRoleDefinition(st *statement, ts tokens) {
	switch {
	case ts.startsWith("CREATE"):
		st.kind = createRole
	case ts.startsWith("ALTER") && ts.at(3).is("SET", "RESET"): // scoped to the run's database, so dropped with it
		st.replaceWithDatabase(ts[2].end(), ts[2].end(), " IN DATABASE ")
	case ts.startsWith("ALTER") && ts.index("IN DATABASE") == 3 && len(ts) > 5:
		st.replaceWithDatabase(ts[5].offset, ts[5].end(), "")
	default:
		st.kind, st.roles = alterRole, [][]string{ts.list(max(2, ts.index("IF EXISTS")+2)).names()}
	}
}

// classifyPrivilege handles statements that affect only privileges and ownership.
func classifyPrivilege(st *statement, ts tokens) bool {
	switch authorizationAt := ts.index("AUTHORIZATION"); {
	case ts.startsWith("GRANT", "REVOKE", "COMMENT", "SECURITY LABEL") && isServerObject(ts):
		st.kind = skipped
		st.extra = omitForeignRole
	case ts.startsWith("GRANT", "REVOKE", "ALTER DEFAULT PRIVILEGES", "CREATE POLICY", "CREATE USER MAPPING"),
		ts.startsWith("ALTER") && ts.index("OWNER TO") == len(ts)-3 && !ts.contains(",", "RENAME"):
		st.kind = privilege
	case ts.startsWith("SET ROLE", "SET LOCAL ROLE", "SET SESSION ROLE", "SET SESSION AUTHORIZATION", "SET LOCAL SESSION AUTHORIZATION"):
		st.kind = setRole
	case ts.startsWith("CREATE SCHEMA") && authorizationAt > 0 && authorizationAt+1 < len(ts):
		role := ts[authorizationAt+1]
		st.kind, st.extra = ownedSchema, st.sql[:ts[authorizationAt].offset]+st.sql[role.end():]
		if ts[authorizationAt-1].is("SCHEMA", "EXISTS") { // the schema is named after the role
			st.extra = st.sql[:ts[authorizationAt].offset] + st.sql[role.offset:]
		}
	default:
		return false
	}
	return true
}

// isServerObject reports whether a statement applies to a tablespace or a configuration parameter,
// which the whole server shares, and not to a table that is named "tablespace" or "parameter".
func isServerObject(ts tokens) bool {
	on := ts.index("ON TABLESPACE", "ON PARAMETER")
	return on > 0 && !ts.at(on+2).is("TO", "FROM", ",", ".")
}

// isDumpBoilerplate reports whether pg_dump writes such a statement around the schema: the settings
// of its own version, what --clean drops, and objects that every database has.
func isDumpBoilerplate(ts tokens) bool {
	switch {
	case ts.startsWith("SET", "DROP", "CREATE SCHEMA public", `CREATE SCHEMA "public"`, "COMMENT ON EXTENSION", "COMMENT ON SCHEMA", "COMMENT ON POLICY"):
		return true
	case ts.startsWith("ALTER"):
		return ts.contains("DROP")
	case ts.startsWith("CREATE OR REPLACE VIEW"):
		return ts.contains("SELECT NULL") // the dummy view with which --clean breaks a cycle of views
	default:
		return false
	}
}
