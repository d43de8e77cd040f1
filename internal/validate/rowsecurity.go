package validate

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

// RowSecurity is the evidence on the policies that did not apply to a user's service.
type RowSecurity struct {
	Bypasses  []Bypass
	OwnServer bool // spillway has started PostgreSQL
}

// Bypass is a table with row-level security, and a role of the service that its policies do not apply to.
type Bypass struct {
	Table      string
	Quoted     string // for SQL
	Role       string
	Privileged bool // the role is a superuser or has BYPASSRLS; otherwise it owns the table, which lacks FORCE
}

// maxBypassesNamed is the number of tables that the warning names.
const maxBypassesNamed = 3

// ordinaryRoleFix creates a role that may write every table, so it is advised only for a server that spillway started.
const ordinaryRoleFix = "to drill with an ordinary role, add `CREATE ROLE drill IN ROLE pg_read_all_data, pg_write_all_data` to setup.sql, " +
	"and `PGOPTIONS: -c role=drill` to service.env (for JDBC and others, see docs/reference/service.md)"

// RowSecurity warns that a run says nothing about the policies that the service has bypassed.
func (f *Findings) RowSecurity(e RowSecurity) {
	if len(e.Bypasses) == 0 {
		return
	}
	var names []string
	for _, b := range e.Bypasses[:min(len(e.Bypasses), maxBypassesNamed)] {
		names = append(names, b.Table)
	}
	tables := strings.Join(names, ", ")
	if len(e.Bypasses) > len(names) {
		tables += " and " + result.Plural(len(e.Bypasses)-len(names), "other table")
	}
	first := e.Bypasses[0]
	warning := result.Finding{What: "the row-level security of " + tables + " was not tested"}
	if slices.ContainsFunc(e.Bypasses, func(b Bypass) bool { return b.Privileged }) {
		warning.Why = "the service's role " + first.Role + " is a superuser or has BYPASSRLS"
		warning.Fix = "to drill with an ordinary role, give --postgres one that has only LOGIN, CREATEDB and REPLICATION, and let the service use it"
	} else {
		warning.Why = "the service's role " + first.Role + " is the owner, which policies do not apply to"
		warning.Fix = "to drill as an ordinary role would run, end setup.sql with `ALTER TABLE " + first.Quoted + " FORCE ROW LEVEL SECURITY` for each such table"
	}
	if e.OwnServer {
		warning.Fix = ordinaryRoleFix
	}
	f.WarnOf(result.CodeRowSecurityBypassed, warning)
}
