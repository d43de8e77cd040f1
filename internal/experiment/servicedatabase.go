package experiment

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"spillway/internal/envelope"
	"spillway/internal/experiment/service"
	"spillway/internal/postgres"
	"spillway/internal/postgres/migration"
	"spillway/internal/profile"
)

// serviceDatabase is the database of a run with a service of the user's own. It is a whole one, in which the service makes its tables as it
// always does. What the service has done is read by the profile's queries.
type serviceDatabase struct {
	*postgres.DB // leads to the server until Provision, and then to the run's own database

	run    *servers
	name   string
	config postgres.Config
}

// serviceConnections are those of the run beside the service's own: the watcher's, and one for statistics and faults.
const serviceConnections = 3

func (r *servers) openServiceDatabase(ctx context.Context, name string) (database, error) {
	d := &serviceDatabase{run: r, name: name, config: r.databaseConfig("", serviceConnections, "spillway")}
	d.config.Dial = nil // faults of the network are for the service, and not for who watches it
	var err error
	if d.DB, err = postgres.Open(ctx, d.config); err != nil {
		return nil, environment("database: %w", err)
	}
	return d, nil
}

// queries returns what reads the messages that the service has handled.
func (d *serviceDatabase) queries() *service.Queries {
	told := &d.run.o.Profile.Service.Done
	key, _ := envelope.ParseKey(told.Key) // the profile has a rule for it
	return &service.Queries{
		Run: d.run.o.RunID, SQL: told.SQL, Effects: told.Effects, Versions: told.Versions, Key: key,
		Pool: d.Pool(), Settled: d.AwaitTransactions, Shared: d.run.plan.InUse,
	}
}

// Provision makes the database, runs the profile's SQL in it, and holds the profile's queries to the tables.
func (d *serviceDatabase) Provision(ctx context.Context, _ postgres.Settings) error {
	if err := d.CreateDatabase(ctx, d.name); err != nil {
		return err
	}
	err := d.fill(ctx)
	if err != nil {
		return errors.Join(err, d.Drop(context.WithoutCancel(ctx)))
	}
	return nil
}

func (d *serviceDatabase) fill(ctx context.Context) error {
	own := d.config
	var err error
	if own.URI, err = postgres.InDatabase(d.config.URI, d.name); err != nil {
		return err
	}
	if own.SearchPath, err = d.applyScripts(ctx, own); err != nil {
		return err
	}
	db, err := postgres.Open(ctx, own) // only now, so that its sessions have the settings that the scripts gave the database
	if err != nil {
		return err
	}
	d.DB.Close()
	d.DB = db
	if p := d.run.o.Profile; p.Service.Done.SQL == "" || len(p.Setup.Command) > 0 { // the command may still change the tables
		return nil
	}
	err = d.queries().Check(ctx)
	if isUndefinedTable(err) {
		return nil // the service may make its tables itself: they are looked at again when it is ready
	}
	return err
}

func isUndefinedTable(err error) bool {
	const undefinedTable = "42P01" // PostgreSQL's code for it
	refused, ok := errors.AsType[*pgconn.PgError](err)
	return ok && refused.Code == undefinedTable
}

// applyScripts runs setup.sql, and returns the search_path that it left set. The profile's queries may rely on that.
func (d *serviceDatabase) applyScripts(ctx context.Context, own postgres.Config) (searchPath string, err error) {
	session := migration.NewSession(migration.Target{
		Connect:  func(ctx context.Context) (*pgconn.PgConn, error) { return postgres.Connect(ctx, own) },
		Database: d.name, RoleMark: postgres.RoleMark(d.name),
	})
	defer session.Close(ctx)
	for _, name := range d.run.o.Profile.Setup.SQL {
		skipped, err := session.Apply(ctx, d.run.o.Files.Script(name))
		if err != nil {
			return "", fmt.Errorf("setup.sql: %s: %w", profile.Printable(name), err)
		}
		if len(skipped) > 0 {
			d.run.say("setup.sql: %s", profile.Printable(name+": "+skipped.String()))
		}
	}
	return session.SearchPath(ctx)
}

// Drop removes the database, from another one of the same server.
func (d *serviceDatabase) Drop(ctx context.Context) error {
	d.DB.Close()
	server, err := postgres.Open(ctx, d.config)
	if err != nil {
		return err
	}
	defer server.Close()
	return server.DropDatabase(ctx, d.name)
}

// OpenAll does nothing: the service has connections of its own.
func (d *serviceDatabase) OpenAll(context.Context) {}

// Claims gives none: of what the service has done, service.Done tells.
func (d *serviceDatabase) Claims(context.Context, func(seq int64) error) error { return nil }

// Effects gives none, for the same reason.
func (d *serviceDatabase) Effects(context.Context, func(postgres.EffectRow) error) error { return nil }

// OrderBreaches gives none: what the service does about order is its own.
func (d *serviceDatabase) OrderBreaches(context.Context, func(postgres.OrderBreach) error) error {
	return nil
}

// Commits are not known.
func (d *serviceDatabase) Commits(context.Context) (int64, error) { return 0, nil }
