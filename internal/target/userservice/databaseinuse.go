package userservice

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"spillway/internal/postgres"
	"spillway/internal/target"
)

// databaseInUse is the database of a service that is already running. The run only reads from it.
type databaseInUse struct{ *serviceDatabase }

func (u *System) openDatabaseInUse(ctx context.Context) (target.Database, error) {
	d := &serviceDatabase{env: u.Env, config: u.DatabaseConfig("", serviceConnections, "spillway")}
	var err error
	if d.DB, err = postgres.Open(ctx, d.config); err != nil {
		return nil, target.Errorf("database: %w", err)
	}
	if err := d.CheckPrimary(ctx); err != nil {
		d.Close()
		return nil, target.Errorf("database: %w", err)
	}
	u.db = d
	return databaseInUse{d}, nil
}

// Provision only checks the profile's queries against the tables.
func (d databaseInUse) Provision(ctx context.Context, _ postgres.Settings) error {
	err := d.queries().Check(ctx)
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok && refused.Code == "42501" {
		return fmt.Errorf("%w; grant SELECT on it to the user in the database address", err)
	}
	return err
}

// Drop closes the connections and removes nothing.
func (d databaseInUse) Drop(context.Context) error {
	d.Close()
	return nil
}
