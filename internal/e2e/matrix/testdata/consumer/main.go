// This consumer is the subject of the matrix. $BEHAVIOUR makes it sound or gives it one defect, on
// the broker $BROKER. It uses no package of spillway, and appends what really happened to the file
// $RECORD: each step with a message, and on SIGTERM what its tables hold.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// One statement, so the id, the effect and the version are committed together. $4 to $6 are
	// defects: an effect for a duplicate, no effect, and no comparison of versions.
	applySQL = `
		WITH claim AS (INSERT INTO handled (id, order_id, version) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING RETURNING id),
		effect AS (INSERT INTO effects SELECT $1 WHERE (EXISTS (SELECT FROM claim) OR $4) AND NOT $5),
		stored AS (INSERT INTO orders SELECT $2, $3 FROM claim
			ON CONFLICT (id) DO UPDATE SET version = excluded.version WHERE orders.version < excluded.version OR $6)
		SELECT EXISTS (SELECT FROM claim)`

	tablesSQL = `
		SELECT 'handled', id FROM handled UNION ALL SELECT 'effect', id FROM effects UNION ALL SELECT 'stored', id FROM inbox
		UNION ALL SELECT 'stale', id FROM orders WHERE version < (SELECT max(version) FROM handled WHERE order_id = orders.id)`

	lag   = time.Second // by which work in the background follows the delivery
	pause = 200 * time.Millisecond
)

var (
	behaviour = os.Getenv("BEHAVIOUR")
	errPoison = errors.New("invalid message")
)

type consumer struct {
	stopping   context.Context
	db         *pgxpool.Pool
	record     *os.File
	recording  sync.Mutex // guards record
	events     publisher
	background chan func()
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	c := consumer{stopping: stopping, background: make(chan func(), 10_000)} // more than a drill sends
	if c.record, err = os.OpenFile(os.Getenv("RECORD"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644); err != nil {
		return err
	}
	if c.db, err = pgxpool.New(context.Background(), os.Getenv("DATABASE")); err != nil {
		return err
	}
	c.note("database", c.db.Config().ConnConfig.Database)
	c.note("started", strconv.Itoa(os.Getpid()))
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		for behaviour == "inbox" && c.wait() {
			logged(c.applyInbox())
		}
		for work := range c.background {
			work()
		}
	}()
	go func() {
		for again := true; again; again = c.wait() {
			logged(brokers[os.Getenv("BROKER")](stopping, c.handle))
		}
		close(c.background)
	}()
	<-stopping.Done()
	select {
	case <-finished:
	case <-time.After(5 * time.Second): // the client waits for a slow broker, and SIGKILL would leave the record without its end
	}
	return c.noteTables()
}

// handle leaves a message unsettled only by a defect, or if the process is stopping.
func (c *consumer) handle(d delivery) error {
	c.note("delivered", d.id)
	ack := func() error {
		c.note("acked", d.id) // first, since a kill may follow the ack at once
		return d.ack()
	}
	var fresh bool
	work := func() (err error) {
		fresh, err = c.apply(d.id, d.body)
		return err
	}
	switch behaviour {
	case "auto-ack":
		c.note("acked", d.id)
		due := time.Now().Add(lag)
		c.background <- func() {
			time.Sleep(time.Until(due))
			logged(c.insist(work))
		}
		return nil
	case "auto-commit":
		c.note("acked", d.id) // the client may commit it from now on
		return c.insist(work)
	case "acks-first":
		if err := ack(); err != nil {
			return err
		}
		return c.insist(work)
	case "acks-after-error":
		logged(work())
		return ack()
	case "inbox":
		work = func() error {
			_, err := c.db.Exec(context.Background(), "INSERT INTO inbox VALUES ($1, $2) ON CONFLICT DO NOTHING", d.id, d.body)
			return err
		}
	}
	switch err := c.insist(work); {
	case errors.Is(err, errPoison) && behaviour == "retries-poison":
		return c.retry(d)
	case errors.Is(err, errPoison) && behaviour == "drops-poison":
	case errors.Is(err, errPoison):
		if err := c.insist(d.park); err != nil {
			return err
		}
		c.note("parked", d.id)
	case err != nil:
		return err
	case behaviour == "never-acks", behaviour == "duplicate-unacked" && !fresh:
		return nil
	}
	return ack()
}

// retry returns a message to the broker after a pause. Kafka cannot take one back, so there the
// consumer stays at it.
func (c *consumer) retry(d delivery) error {
	c.note("retried", d.id)
	if d.requeue != nil {
		time.AfterFunc(pause, func() { logged(d.requeue()) })
		return nil
	}
	for c.wait() {
		c.note("retried", d.id)
	}
	return errPoison
}

// apply does the work of a message, and reports whether its id was new.
func (c *consumer) apply(id string, body []byte) (fresh bool, err error) {
	var m struct {
		Seq, Version int
		Order        string
	}
	if json.Unmarshal(body, &m) != nil {
		return false, errPoison
	}
	repeats, omits := behaviour == "not-idempotent", behaviour == "id-without-effect" && m.Seq%10 == 5
	err = c.db.QueryRow(context.Background(), applySQL, id, m.Order, m.Version, repeats, omits, behaviour == "overwrites-newer").Scan(&fresh)
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok && refused.Code[:2] == "22" { // a data exception
		return false, errPoison
	}
	if err != nil || omits || os.Getenv("EVENTS") == "" {
		return fresh, err
	}
	// An event stands for an effect. A duplicate repeats it, since a crash may have come before it.
	event := "event-" + id
	if repeats && !fresh {
		event += time.Now().Format(time.RFC3339Nano)
	}
	if err = c.events.announce(event, id); err == nil {
		c.note("announced", id)
	}
	return fresh, err
}

// applyInbox applies the stored messages that are due.
func (c *consumer) applyInbox() error {
	var id string
	var body []byte
	rows, _ := c.db.Query(context.Background(), "SELECT id, body FROM inbox WHERE at < now() - $1::interval ORDER BY at", lag) // ForEachRow has the error
	_, err := pgx.ForEachRow(rows, []any{&id, &body}, func() error {
		if _, err := c.apply(id, body); err != nil {
			return err
		}
		_, err := c.db.Exec(context.Background(), "DELETE FROM inbox WHERE id = $1", id)
		return err
	})
	return err
}

// insist repeats a step until it succeeds, the message proves invalid, or the process is stopping.
func (c *consumer) insist(step func() error) error {
	for {
		err := step()
		if err == nil || errors.Is(err, errPoison) || !c.wait() {
			return err
		}
		logged(err)
	}
}

// wait pauses, and reports whether the process goes on.
func (c *consumer) wait() bool {
	select {
	case <-time.After(pause):
	case <-c.stopping.Done():
	}
	return c.stopping.Err() == nil
}

// note is one unbuffered write, so that a kill takes nothing from the record.
func (c *consumer) note(what, id string) {
	c.recording.Lock()
	defer c.recording.Unlock()
	c.write(what, id)
}

func (c *consumer) write(what, id string) {
	if _, err := fmt.Fprintln(c.record, what, id); err != nil {
		log.Fatal(err)
	}
}

// noteTables copies the tables to the record, since the run drops its database. A handler that still
// runs stops at its next step, so that it acks nothing that the copy lacks.
func (c *consumer) noteTables() error {
	c.recording.Lock() // until the process exits
	c.db.Reset()       // a fault may have broken idle connections
	var what, id string
	rows, _ := c.db.Query(context.Background(), tablesSQL) // ForEachRow has the error
	_, err := pgx.ForEachRow(rows, []any{&what, &id}, func() error {
		c.write(what, id)
		return nil
	})
	if err == nil {
		c.write("ended", strconv.Itoa(os.Getpid()))
	}
	return err
}

func logged(err error) {
	if err != nil {
		log.Print(err)
	}
}
