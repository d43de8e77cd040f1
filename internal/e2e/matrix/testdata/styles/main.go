// This service writes to PostgreSQL in the style that its argument names. It requeues a message that
// fails, unless $DEFECT is swallow or early-ack. It uses no package of spillway.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

const batchSize, pause = 5, 250 * time.Millisecond

var (
	ctx    = context.Background()
	db     = must(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	defect = os.Getenv("DEFECT")
)

func main() {
	s := styles[os.Args[1]]
	must(db.Exec(ctx, s.onStart))
	go func() {
		for range time.Tick(pause) {
			if os.Args[1] == "outbox-only" {
				logged(relay())
			} else if s.background != "" {
				logged(failure(db.Exec(ctx, s.background)))
			}
		}
	}()
	ch := must(must(amqp.Dial(os.Getenv("AMQP_URL"))).Channel())
	must(ch.QueueDeclare("orders", true, false, false, false, nil))
	logged(ch.Qos(20, 0, false))
	deliveries := must(ch.Consume("orders", "", false, false, false, false, nil))
	for d := range deliveries {
		ms := []pgx.NamedArgs{fields(d)}
		for due := time.After(pause); s.batch != "" && due != nil && len(ms) < batchSize; {
			select {
			case d = <-deliveries:
				ms = append(ms, fields(d))
			case <-due:
				due = nil
			}
		}
		switch {
		case s.concurrent:
			go func() {
				if s.handle(ms) {
					logged(d.Ack(false))
				} else {
					logged(d.Nack(false, true))
				}
			}()
		case defect == "early-ack":
			logged(d.Ack(true))
			s.handle(ms)
		case s.handle(ms) || defect == "swallow":
			logged(d.Ack(true))
		default:
			logged(d.Nack(true, true))
		}
	}
	log.Fatal("the broker closed the connection")
}

// fields returns the arguments of the statements. For SKU and count, see digits in services_test.go.
func fields(d amqp.Delivery) pgx.NamedArgs {
	var m struct {
		Seq   int
		Order string `json:"order_id"`
	}
	must(0, json.Unmarshal(d.Body, &m))
	return pgx.NamedArgs{"id": d.MessageId, "seq": m.Seq, "order": m.Order, "sku": fmt.Sprint("sku-", m.Seq/8), "count": 1 << (m.Seq % 8 * 3)}
}

func (s style) handle(ms []pgx.NamedArgs) (ok bool) {
	var err error
	if s.batch != "" {
		err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return s.applyBatch(tx, ms) })
	} else {
		err = s.apply(ms[0])
	}
	if err != nil {
		log.Print(err)
		logged(failure(db.Exec(ctx, s.onError, ms[0])))
		time.Sleep(pause)
	}
	return err == nil
}

func (s style) apply(m pgx.NamedArgs) (err error) {
	more := true
	run := func(exec func(context.Context, string, ...any) (pgconn.CommandTag, error), statements []string) error {
		for _, statement := range statements {
			sql, optional := strings.CutPrefix(statement, "-")
			tag, err := exec(ctx, sql, m)
			if more = err == nil && (optional || tag.RowsAffected() > 0); !more {
				return err
			}
		}
		return nil
	}
	for _, statements := range s.transactions {
		if len(statements) == 1 {
			err = run(db.Exec, statements)
		} else {
			err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return run(tx.Exec, statements) })
		}
		if err != nil || !more {
			break
		}
	}
	return err
}

// applyBatch copies the messages to a temporary table, and updates each SKU once.
func (s style) applyBatch(tx pgx.Tx, ms []pgx.NamedArgs) error {
	if _, err := tx.Exec(ctx, "create temp table if not exists incoming (id uuid, sku text, count int) on commit delete rows"); err != nil {
		return err
	}
	rows := pgx.CopyFromSlice(len(ms), func(i int) ([]any, error) { return []any{ms[i]["id"], ms[i]["sku"], ms[i]["count"]}, nil })
	if _, err := tx.CopyFrom(ctx, pgx.Identifier{"incoming"}, []string{"id", "sku", "count"}, rows); err != nil {
		return err
	}
	return failure(tx.Exec(ctx, `with claimed as (insert into inbox (id) select id from incoming on conflict do nothing returning id)
		update stock set reserved = reserved + sum from (select sku, sum(count) from (`+s.batch+`) m group by sku) d where d.sku = stock.sku`))
}

// relay publishes the events of the outbox, at least once, as lines of the file $PUBLISHED.
func relay() error {
	var ids []int
	var lines string
	err := db.QueryRow(ctx, `select array_agg(id), coalesce(string_agg(id || ' ' || (payload->>'cause') || E'\n', ''), '') from outbox`).Scan(&ids, &lines)
	if err != nil {
		return err
	}
	file := must(os.OpenFile(os.Getenv("PUBLISHED"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644))
	defer file.Close()
	must(file.WriteString(lines))
	return failure(db.Exec(ctx, "delete from outbox where id = any($1)", ids))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func failure[T any](_ T, err error) error { return err }

func logged(err error) {
	if err != nil {
		log.Print(err)
	}
}
