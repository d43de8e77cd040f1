package migration

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/postgres"

	"github.com/jackc/pgx/v5/pgconn"
)

// SQLSTATEs.
const (
	insufficientPrivilege = "42501"
	duplicateObject       = "42710"
	uniqueViolation       = "23505"
	undefinedObject       = "42704"
	invalidParameterValue = "22023"
)

// isMissingRole distinguishes a missing role from other missing objects by the server function that
// raised the error, because the message may be localised.
func isMissingRole(err error) bool {
	failure, ok := errors.AsType[*pgconn.PgError](err)
	return ok && failure.Code == undefinedObject && slices.Contains([]string{"get_role_oid", "get_rolespec_tuple"}, failure.Routine)
}

// tryPrivilege runs a statement on privileges, owners or roles. If a role is missing or the user
// may not run it, the statement is skipped and the reason is returned. Skipping is safe: the
// service connects as the owner of the run's database, so it needs none of these statements.
func (s *Session) tryPrivilege(ctx context.Context, sql string) (reason string, err error) {
	err = s.try(ctx, sql)
	switch {
	case isMissingRole(err):
		return omitMissingRole, nil
	case postgres.SQLState(err) == insufficientPrivilege:
		return omitPermission, nil
	default:
		return "", err
	}
}

// setRole runs SET ROLE or SET SESSION AUTHORIZATION, which report a missing role as an invalid
// value.
func (s *Session) setRole(ctx context.Context, sql string) (reason string, err error) {
	if reason, err = s.tryPrivilege(ctx, sql); postgres.SQLState(err) == invalidParameterValue {
		return omitMissingRole, nil
	}
	return reason, err
}

func (s *Session) createRole(ctx context.Context, sql string) (reason string, err error) {
	err = s.markNewRoles(ctx, func() error {
		reason, err = s.tryPrivilege(ctx, sql)
		if code := postgres.SQLState(err); code == duplicateObject || code == uniqueViolation { // the latter if another run creates it concurrently
			reason = omitForeignRole
			err = nil
		}
		return err
	})
	return reason, err
}

// markNewRoles calls execute, and puts Target.RoleMark on the roles that it created, in the same
// transaction, so that none is ever left unmarked. The transaction reads one snapshot, so a role
// that another session creates concurrently is not mistaken for ours.
func (s *Session) markNewRoles(ctx context.Context, execute func() error) error {
	if !s.inTransaction() {
		if err := s.exec(ctx, sqlBegin); err != nil {
			return err
		}
		if err := s.markNewRoles(ctx, execute); err != nil {
			return err
		}
		return s.exec(ctx, "COMMIT")
	}
	before, err := s.queryColumn(ctx, "SELECT pg_catalog.array_agg(oid) FROM pg_catalog.pg_roles")
	if err != nil {
		return err
	}
	if err := execute(); err != nil {
		return err
	}
	created, err := s.queryColumn(ctx, "SELECT rolname FROM pg_catalog.pg_roles WHERE oid <> ALL ("+quoteLiteral(before[0])+")")
	for _, role := range created {
		if err := s.exec(ctx, fmt.Sprintf("COMMENT ON ROLE %s IS %s", quoteName(role), quoteLiteral(s.target.RoleMark))); err != nil {
			return err
		}
	}
	return err
}

// alterRole runs a statement on roles only if the scripts created every role in one of its lists.
// Dropping those roles after the run then undoes its effect. Otherwise the statement is skipped.
func (s *Session) alterRole(ctx context.Context, st *statement) (reason string, err error) {
	createdRoles, err := s.queryColumn(ctx, "SELECT rolname FROM pg_catalog.pg_roles WHERE pg_catalog.shobj_description(oid, 'pg_authid') = "+quoteLiteral(s.target.RoleMark))
	if err != nil {
		return "", err
	}
	for _, roles := range st.roles {
		if !slices.ContainsFunc(roles, func(role string) bool { return !slices.Contains(createdRoles, role) }) {
			return s.tryPrivilege(ctx, st.sql)
		}
	}
	return omitForeignRole, nil
}
