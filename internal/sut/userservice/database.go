package userservice

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"spillway/internal/envelope"
	"spillway/internal/observe/completion"
	"spillway/internal/postgres"
	"spillway/internal/postgres/migration"
	"spillway/internal/profile"
	"spillway/internal/sut"
)

// serviceDatabase is the database of a run with a user's service. It is a separate database rather
// than a schema, so that the service can create its tables as usual. The profile's queries read the
// service's effects from it.
type serviceDatabase struct {
	*postgres.DB // connected to the database in the server's address until Provision, then to the run's own

	env     *sut.Env
	name    string
	setUpAt time.Time // when its set-up began
	config  postgres.Config

	runConfig postgres.Config // for the run's own database; set by Provision
}

// serviceConnections is the size of the run's own pool, for the watcher, statistics and faults.
const serviceConnections = 3

func openServiceDatabase(ctx context.Context, env *sut.Env, name string) (*serviceDatabase, error) {
	d := &serviceDatabase{env: env, name: name, setUpAt: time.Now(), config: env.DatabaseConfig("", serviceConnections, "spillway")}
	d.config.Dial = nil // bypass the fault proxy: network faults apply to the service, not to its watcher
	var err error
	if d.DB, err = postgres.Open(ctx, d.config); err != nil {
		return nil, sut.Errorf("database: %w", err)
	}
	return d, nil
}

// queries returns the queries that find the messages that the service has handled.
func (d *serviceDatabase) queries() *completion.Queries {
	done := &d.env.Profile.Service.Done
	key, _ := envelope.ParseKey(done.Key) // validated with the profile
	return &completion.Queries{
		Run: d.env.RunID, SQL: done.SQL, Effects: done.Effects, Versions: done.Versions, Key: key,
		Pool: d.Pool(), AwaitTransactions: d.AwaitTransactions, Shared: d.env.Plan.InUse,
	}
}

// Provision creates the database, runs setup.sql in it, and checks the profile's queries against
// the tables.
func (d *serviceDatabase) Provision(ctx context.Context, _ postgres.Settings) error {
	// The service's scripts expect a new server, but a reference run starts before its drill has cleaned up.
	if d.env.BrokerAddress.Dedicated && d.env.Temporary {
		if err := d.Reset(ctx); err != nil {
			return err
		}
	}
	if err := d.CreateDatabase(ctx, d.name); err != nil {
		return err
	}
	err := d.initialise(ctx)
	if err != nil {
		return errors.Join(err, d.Drop(context.WithoutCancel(ctx)))
	}
	return nil
}

func (d *serviceDatabase) initialise(ctx context.Context) error {
	runConfig := d.config
	var err error
	if runConfig.URI, err = postgres.InDatabase(d.config.URI, d.name); err != nil {
		return err
	}
	if runConfig.SearchPath, err = d.applyScripts(ctx, runConfig, "setup.sql", d.env.Profile.Setup.SQL); err != nil {
		return err
	}
	runConfig.Untracked = true               // only the service's work is counted
	db, err := postgres.Open(ctx, runConfig) // after the scripts, which may change database settings
	if err != nil {
		return err
	}
	d.DB.Close()
	d.DB = db
	d.runConfig = runConfig
	if p := d.env.Profile; p.Service.Done.SQL == "" || len(p.Setup.Command) > 0 { // no query to check, or setup.command may still change the tables
		return nil
	}
	err = d.queries().Check(ctx)
	if postgres.SQLState(err) == undefinedTable {
		return nil // the service may create the tables; checked again when it is ready
	}
	return err
}

// SQLSTATE codes.
const (
	undefinedTable        = "42P01"
	insufficientPrivilege = "42501"
)

// applyScripts runs the scripts of a profile key in one session, and returns the search_path that they
// left set, on which the profile's queries may rely.
func (d *serviceDatabase) applyScripts(ctx context.Context, runConfig postgres.Config, key string, names []string) (searchPath string, err error) {
	session := migration.NewSession(migration.Target{
		Connect:  func(ctx context.Context) (*pgconn.PgConn, error) { return postgres.Connect(ctx, runConfig) },
		Database: d.name, RoleMark: postgres.RoleMark(d.name),
	})
	defer session.Close(ctx)
	for _, name := range names {
		skipped, err := session.Apply(ctx, d.env.Files.Script(name))
		if err != nil {
			return "", fmt.Errorf("%s: %s: %w", key, profile.Printable(name), err)
		}
		if len(skipped) > 0 {
			d.env.Logf("%s: %s", key, profile.Printable(name+": "+skipped.String()))
		}
	}
	return session.SearchPath(ctx)
}

// seed runs setup.seed.
func (d *serviceDatabase) seed(ctx context.Context) error {
	setup := &d.env.Profile.Setup
	_, err := d.applyScripts(ctx, d.runConfig, "setup.seed", setup.Seed)
	if postgres.SQLState(err) == undefinedTable && len(setup.Command) == 0 {
		return fmt.Errorf("%w; the seed runs before the service starts, so create the table with setup.sql or setup.command", err)
	}
	return err
}

// Drop drops the database, connecting through another database on the same server.
func (d *serviceDatabase) Drop(ctx context.Context) error {
	d.DB.Close()
	server, err := postgres.Open(ctx, d.config)
	if err != nil {
		return err
	}
	defer server.Close()
	return server.DropDatabase(ctx, d.name)
}

// OpenAll does nothing, because the service opens its own connections.
func (d *serviceDatabase) OpenAll(context.Context) {}

// Claims yields nothing; completion.Done reports what the service has handled.
func (d *serviceDatabase) Claims(context.Context, func(seq int64) error) error { return nil }

// Effects yields nothing; see Claims.
func (d *serviceDatabase) Effects(context.Context, func(postgres.EffectRow) error) error { return nil }

// OrderBreaches yields nothing, because the service does not use spillway's inbox.
func (d *serviceDatabase) OrderBreaches(context.Context, func(postgres.OrderBreach) error) error {
	return nil
}

// Commits returns 0, because the number of the service's commits is unknown.
func (d *serviceDatabase) Commits(context.Context) (int64, error) { return 0, nil }

// databaseInUse is the database of a service that is already running. The run only reads from it.
type databaseInUse struct{ *serviceDatabase }

func openDatabaseInUse(ctx context.Context, env *sut.Env) (*serviceDatabase, error) {
	d := &serviceDatabase{env: env, config: env.DatabaseConfig("", serviceConnections, "spillway")}
	var err error
	if d.DB, err = postgres.Open(ctx, d.config); err != nil {
		return nil, sut.Errorf("database: %w", err)
	}
	if err := d.CheckPrimary(ctx); err != nil {
		d.Close()
		return nil, sut.Errorf("database: %w", err)
	}
	return d, nil
}

// Provision only checks the profile's queries against the tables.
func (d databaseInUse) Provision(ctx context.Context, _ postgres.Settings) error {
	err := d.queries().Check(ctx)
	if postgres.SQLState(err) == insufficientPrivilege {
		return fmt.Errorf("%w; grant SELECT on it to the user in the database address", err)
	}
	return err
}

// Drop closes the connections and removes nothing.
func (d databaseInUse) Drop(context.Context) error {
	d.Close()
	return nil
}
