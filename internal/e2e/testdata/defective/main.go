// Command defective is a consumer for tests, with the defects that its arguments name. The argument
// NAME turns a defect on for all messages, and NAME=N only for the messages numbered N and N+1.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
)

var queue = cmp.Or(os.Getenv("QUEUE"), "orders")

type consumer struct {
	ch       *amqp.Channel
	dbMu     sync.Mutex
	db       *pgx.Conn
	attempts map[int]int
}

func main() {
	c := &consumer{db: must(pgx.Connect(context.Background(), os.Getenv("DATABASE_URL"))), attempts: map[int]int{}}
	c.ch = must(must(amqp.Dial(os.Getenv("AMQP_URL"))).Channel())
	if !has("unlimited-prefetch") {
		check(c.ch.Qos(2, 0, false))
	}
	if has("declares") {
		must(c.ch.QueueDeclare(queue, true, false, false, false, nil))
	}
	for d := range must(c.ch.Consume(queue, "", has("auto-ack"), false, false, false, nil)) {
		c.handle(&d)
	}
	time.Sleep(time.Hour) // the channel has closed: stay alive, but never reconnect
}

func (c *consumer) handle(d *amqp.Delivery) {
	var order struct{ N int }
	if json.Unmarshal(d.Body, &order) != nil {
		_ = d.Reject(false)
		return
	}
	c.attempts[order.N]++
	attempt := c.attempts[order.N]
	if has("slow") {
		time.Sleep(100 * time.Millisecond)
	}
	switch defect := defectOf(order.N); {
	case defect == "swallows", has("ignores-a-tenth") && order.N%10 == 3:
	case has("delays-a-tenth") && order.N%10 == 3:
		late := *d
		time.AfterFunc(5*time.Second, func() { c.exec(apply, &late) })
	case defect == "rejects":
		_ = d.Reject(false)
		return
	case defect == "retries-nowhere":
		c.retry(d, "nowhere", false)
	case defect == "ignores-returns":
		c.retry(d, "returned", true)
	case defect == "retries-unconfirmed" && attempt == 1:
		c.retry(d, "orders.retry", false)
	case defect == "requeues", defect == "requeues-a-while" && attempt <= 12:
		time.Sleep(5 * time.Millisecond)
		_ = d.Nack(false, true)
		return
	case defect == "forgets", has("forgets-duplicates") && attempt > 1:
		return
	case defect == "acks-twice": // the broker closes the channel for that
		c.exec(apply, d)
		_ = d.Ack(false)
	case defect == "crashes":
		os.Exit(1)
	case defect == "claims-first" && attempt == 1:
		c.exec(claim, d)
		_ = d.Nack(false, true)
		return
	case defect == "doubles", has("doubles"):
		c.exec(`with claimed as (`+claim+`) insert into effects values ($1)`, d)
		if defect == "doubles" && attempt == 1 {
			_ = d.Nack(false, true)
			return
		}
	default:
		c.exec(apply, d)
	}
	if !has("auto-ack") {
		_ = d.Ack(false)
	}
}

const (
	claim = `insert into handled (id) values ($1) on conflict do nothing`
	apply = `with claimed as (` + claim + ` returning id) insert into effects select id from claimed`
)

func (c *consumer) exec(sql string, d *amqp.Delivery) {
	c.dbMu.Lock()
	defer c.dbMu.Unlock()
	must(c.db.Exec(context.Background(), sql, d.MessageId))
}

func (c *consumer) retry(d *amqp.Delivery, key string, mandatory bool) {
	check(c.ch.Publish("", key, mandatory, false, amqp.Publishing{MessageId: d.MessageId, Body: d.Body}))
}

// has reports whether a defect is turned on for all messages.
func has(defect string) bool { return slices.Contains(os.Args[1:], defect) }

// defectOf returns the defect that a NAME=N argument gives message n, or "".
func defectOf(n int) string {
	for _, arg := range os.Args[1:] {
		if name, from, ok := strings.Cut(arg, "="); ok && (from == strconv.Itoa(n) || from == strconv.Itoa(n-1)) {
			return name
		}
	}
	return ""
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
