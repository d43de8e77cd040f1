// Command inventory reserves stock for orders. It consumes order.created events from RabbitMQ, and
// stores reservations in PostgreSQL. A message may be delivered several times, but its reservation
// is made once.
//
// It is an example of a service under test, and does not depend on the load generator.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Reconnect backoff: it starts at minPause and grows with each failure.
const (
	minPause = 100 * time.Millisecond
	maxPause = 5 * time.Second
)

// settings come from the environment.
type settings struct {
	broker   string // AMQP address
	database string // PostgreSQL address
	workers  int    // messages handled concurrently
	prefetch int    // unacked messages per worker
}

func main() {
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	s, err := readSettings()
	if err != nil {
		return err
	}
	config, err := pgxpool.ParseConfig(s.database)
	if err != nil {
		return fmt.Errorf("DATABASE_URL: %w", err)
	}
	config.MaxConns = int32(s.workers + 1) // one per worker, and one for the outbox relay
	db, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer db.Close()

	handled, pause := &counter{}, minPause
	for ctx.Err() == nil {
		began := time.Now()
		err := serve(ctx, s, db, handled)
		if ctx.Err() != nil {
			break
		}
		if time.Since(began) > maxPause { // the connection was healthy, so reset the backoff
			pause = minPause
		}
		log.Printf("connecting again in %v: %v", pause, err)
		wait(ctx, pause)
		pause = min(2*pause, maxPause)
	}
	log.Print(handled)
	return nil
}

func readSettings() (settings, error) {
	s := settings{broker: os.Getenv("AMQP_URL"), database: os.Getenv("DATABASE_URL")}
	if s.broker == "" || s.database == "" {
		return s, errors.New("set AMQP_URL and DATABASE_URL")
	}
	var err error
	if s.workers, err = number("WORKERS", 8); err != nil {
		return s, err
	}
	s.prefetch, err = number("PREFETCH", 16)
	return s, err
}

func number(name string, usual int) (int, error) {
	text := os.Getenv(name)
	if text == "" {
		return usual, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > 10_000 {
		return 0, fmt.Errorf("%s must be a number from 1 to 10000, not %q", name, text)
	}
	return n, nil
}

// wait sleeps for d, or until ctx is done.
func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
