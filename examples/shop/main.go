// Shop takes orders over HTTP, and ships each exactly once. It is three processes: `shop api` commits an
// order with its event, `shop relay` publishes the events, and `shop consumer` ships.
//
// The variable DEFECT switches on one mistake:
//
//	publish-before-commit  the API publishes inside its transaction
//	publish-after-commit   the API publishes after its commit, without an outbox
//	always-201             the API hides its errors
//	cursor                 the relay reads the rows after the last one that it has sent
//	no-confirms            the relay does not wait for confirms
//	new-id                 the relay gives each publish a new id
//	ignore-refusals        the relay ignores nacks and returns
//	transient              the relay publishes transient messages
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

var defect = os.Getenv("DEFECT")

func main() {
	roles := map[string]func(context.Context, *pgxpool.Pool) error{"api": serve, "relay": relay, "consumer": consume}
	if len(os.Args) != 2 || roles[os.Args[1]] == nil {
		log.Fatal("usage: shop api|relay|consumer")
	}
	db, err := pgxpool.New(context.Background(), os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	for ctx.Err() == nil { // each role starts afresh after an error
		if err := roles[os.Args[1]](ctx, db); ctx.Err() == nil {
			log.Print(err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}
