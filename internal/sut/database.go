package sut

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/fault/injector"
	"spillway/internal/postgres"
	"spillway/internal/profile"
)

// Database stores the effects of messages. It is PostgreSQL, or NoDatabase in a run that measures
// only the broker and the client. It is safe for concurrent use.
type Database interface {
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

// ErrNoDatabase is returned by the queries of NoDatabase.
var ErrNoDatabase = errors.New("this run has no database")

// NoDatabase returns the database of a run that needs none. Setup and teardown do nothing, and reads
// fail with ErrNoDatabase.
func NoDatabase() Database { return noDatabase{} }

type noDatabase struct{}

func (noDatabase) Provision(context.Context, postgres.Settings) error { return nil }
func (noDatabase) OpenAll(context.Context)                            {}
func (noDatabase) Drop(context.Context) error                         { return nil }
func (noDatabase) Close()                                             {}

func (noDatabase) Pool() *pgxpool.Pool        { return nil }
func (noDatabase) Schema() string             { return "" }
func (noDatabase) Ping(context.Context) error { return ErrNoDatabase }

func (noDatabase) Claims(context.Context, func(int64) error) error { return ErrNoDatabase }
func (noDatabase) Effects(context.Context, func(postgres.EffectRow) error) error {
	return ErrNoDatabase
}
func (noDatabase) OrderBreaches(context.Context, func(postgres.OrderBreach) error) error {
	return ErrNoDatabase
}
func (noDatabase) Version(context.Context) (string, error)                  { return "", ErrNoDatabase }
func (noDatabase) Settings(context.Context) (map[string]string, error)      { return nil, ErrNoDatabase }
func (noDatabase) Stats(context.Context) (s postgres.Statistics, err error) { return s, ErrNoDatabase }
func (noDatabase) PoolStats() (s postgres.PoolStats)                        { return s }
func (noDatabase) Commits(context.Context) (int64, error)                   { return 0, ErrNoDatabase }

func (noDatabase) HoldConnections(context.Context, int) (func(), error) { return nil, ErrNoDatabase }
func (noDatabase) HoldSnapshot(context.Context) (*postgres.Snapshot, error) {
	return nil, ErrNoDatabase
}
func (noDatabase) LockRow(context.Context, string) (*postgres.RowLock, error) {
	return nil, ErrNoDatabase
}

// SchemaPrefix is the name prefix of every run's schema, by which leftovers are found.
const SchemaPrefix = "spillway_"

// UsesDatabase reports whether the system under test uses the run's PostgreSQL, so that its
// statistics are meaningful.
func UsesDatabase(p *profile.Profile) bool {
	s := &p.Service
	return !s.Configured() || s.Done.SQL != "" || s.UsesDatabase()
}
