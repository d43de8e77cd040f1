package experiment

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/experiment/injector"
	"spillway/internal/postgres"
)

// database stores the effects of messages. It is PostgreSQL, or noDatabase in a run that measures
// only the broker and the client. It is safe for concurrent use.
type database interface {
	injector.Database

	Provision(ctx context.Context, s postgres.Settings) error
	OpenAll(ctx context.Context)
	Drop(ctx context.Context) error
	Close()

	Pool() *pgxpool.Pool // nil without a database
	Schema() string      // "" without a database

	Claims(ctx context.Context, each func(seq int64) error) error
	Effects(ctx context.Context, each func(postgres.EffectRow) error) error
	OrderBreaches(ctx context.Context, each func(postgres.OrderBreach) error) error
	Commits(ctx context.Context) (int64, error)

	Version(ctx context.Context) (string, error)
	Settings(ctx context.Context) (map[string]string, error)
	Stats(ctx context.Context) (postgres.Statistics, error)
}

// openDatabase connects to the run's database, if the profile needs one.
func (srv *servers) openDatabase(ctx context.Context) (database, error) {
	if !srv.opts.Profile.NeedsDatabase() {
		return noDatabase{}, nil
	}
	return srv.system().openDatabase(ctx, srv)
}

// databaseConfig returns the connection settings for the run's database.
func (srv *servers) databaseConfig(schema string, conns int, name string) postgres.Config {
	c := postgres.Config{URI: srv.opts.Servers.Postgres, Schema: schema, MaxConns: conns, ApplicationName: name}
	if srv.databaseLink != nil {
		c.Dial = srv.databaseLink.Dial
	}
	return c
}

// errNoDatabase is returned by the queries of noDatabase.
var errNoDatabase = errors.New("this run has no database")

// noDatabase is the database of a run that needs none. Setup and teardown do nothing, and reads
// fail with errNoDatabase.
type noDatabase struct{}

func (noDatabase) Provision(context.Context, postgres.Settings) error { return nil }
func (noDatabase) OpenAll(context.Context)                            {}
func (noDatabase) Drop(context.Context) error                         { return nil }
func (noDatabase) Close()                                             {}

func (noDatabase) Pool() *pgxpool.Pool        { return nil }
func (noDatabase) Schema() string             { return "" }
func (noDatabase) Ping(context.Context) error { return errNoDatabase }

func (noDatabase) Claims(context.Context, func(int64) error) error { return errNoDatabase }
func (noDatabase) Effects(context.Context, func(postgres.EffectRow) error) error {
	return errNoDatabase
}
func (noDatabase) OrderBreaches(context.Context, func(postgres.OrderBreach) error) error {
	return errNoDatabase
}
func (noDatabase) Version(context.Context) (string, error)                  { return "", errNoDatabase }
func (noDatabase) Settings(context.Context) (map[string]string, error)      { return nil, errNoDatabase }
func (noDatabase) Stats(context.Context) (s postgres.Statistics, err error) { return s, errNoDatabase }
func (noDatabase) PoolStats() (s postgres.PoolStats)                        { return s }
func (noDatabase) Commits(context.Context) (int64, error)                   { return 0, errNoDatabase }

func (noDatabase) HoldConnections(context.Context, int) (func(), error) { return nil, errNoDatabase }
func (noDatabase) HoldSnapshot(context.Context) (*postgres.Snapshot, error) {
	return nil, errNoDatabase
}
func (noDatabase) LockRow(context.Context, string) (*postgres.RowLock, error) {
	return nil, errNoDatabase
}
