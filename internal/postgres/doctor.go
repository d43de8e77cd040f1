package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Check is one finding about the server. Fix says what to do; it is "" when OK.
type Check struct {
	Name   string
	OK     bool
	Detail string
	Fix    string
}

// sqlDoctor reads all that the checks need. Reserved connections are those that only superusers, or
// from version 16 holders of pg_use_reserved_connections, may use.
const sqlDoctor = `
select current_setting('server_version'),
       pg_is_in_recovery(),
       current_database(),
       current_user::text,
       has_database_privilege(current_database(), 'create'),
       current_setting('max_connections')::int
         - current_setting('superuser_reserved_connections')::int
         - coalesce(current_setting('reserved_connections', true)::int, 0),
       (select count(*) from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid())`

// Doctor checks a server that Open has accepted: its version, that it is a primary, the privilege
// to create schemas, and free connections for the pool. If the query fails, it returns a single
// failed check, named "answers".
func (db *DB) Doctor(ctx context.Context) []Check {
	var (
		version, database, user string
		standby, mayCreate      bool
		capacity                int // connections available to ordinary users
		inUse                   int // all client sessions except the one that runs this query
	)
	if err := db.pool.QueryRow(ctx, sqlDoctor).Scan(&version, &standby, &database, &user, &mayCreate, &capacity, &inUse); err != nil {
		detail := fmt.Sprintf("%s does not respond: %v", serverName(db.uri), rootCause(err))
		return []Check{newCheck("answers", false, detail, "check that it is running and accepts connections")}
	}
	mode := "accepts writes"
	may := "may"
	if standby {
		mode = "is a read-only standby"
	}
	if !mayCreate {
		may = "may not"
	}
	stat := db.pool.Stat()
	poolConns := int(stat.TotalConns()) - 1 // included in inUse, but available to this pool
	need := int(stat.MaxConns())
	free := capacity - max(0, inUse-poolConns)
	return []Check{
		newCheck("version", majorVersion(version) >= MinVersion, "PostgreSQL "+version, fmt.Sprintf("use PostgreSQL %d or later", MinVersion)),
		newCheck("primary", !standby, "the server "+mode, "give the address of the primary, or add target_session_attrs=read-write"),
		newCheck("create schemas", mayCreate, fmt.Sprintf("user %q %s create schemas in database %q", user, may, database),
			fmt.Sprintf("GRANT CREATE ON DATABASE %s TO %s", pgx.Identifier{database}.Sanitize(), pgx.Identifier{user}.Sanitize())),
		newCheck("connections", free >= need, fmt.Sprintf("%d needed, %d free of %d", need, free, capacity),
			"raise max_connections, close other clients, or run fewer workers"),
	}
}

func newCheck(name string, ok bool, detail, fix string) Check {
	if ok {
		fix = ""
	}
	return Check{Name: name, OK: ok, Detail: detail, Fix: fix}
}
