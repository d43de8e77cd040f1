package decoding

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Bypass is a table with row-level security, and a role that its policies do not apply to.
type Bypass struct {
	Table      string // as in Change
	Quoted     string // for SQL
	Role       string
	Privileged bool // the role is a superuser or has BYPASSRLS; otherwise it owns the table, which lacks FORCE
}

// sqlBypasses follows check_enable_rls (rls.c): a role that inherits from the owner counts as the owner.
const sqlBypasses = `
with seen as (
  select unnest($1::oid[]) as oid
  union select usesysid from pg_stat_activity
   where datname = current_database() and usesysid is not null and not starts_with(application_name, 'spillway')),
roles as (
  select oid, rolname, rolsuper or rolbypassrls as privileged from pg_roles
   where oid in (select oid from seen) or rolname = current_user and not exists (select from seen)),
secured as (
  select distinct name, format('%I.%I', rn.nspname, root.relname) as quoted, root.relowner, root.relforcerowsecurity` + sqlTables + ` and root.relrowsecurity)
select name, quoted, min(rolname::text), bool_or(privileged)
  from secured, roles group by name, quoted
having bool_and(privileged or not relforcerowsecurity and pg_has_role(roles.oid, relowner, 'USAGE'))
 order by name`

// Bypasses returns the tables whose policies apply to none of a service's roles. Those are the given roles and
// those of its open sessions, or else the pool's.
func Bypasses(ctx context.Context, pool *pgxpool.Pool, roles []uint32) ([]Bypass, error) {
	rows, _ := pool.Query(ctx, sqlBypasses, roles) // CollectRows returns the error
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Bypass])
	if err != nil {
		return nil, fmt.Errorf("list the tables with row-level security: %w", err)
	}
	return all, nil
}
