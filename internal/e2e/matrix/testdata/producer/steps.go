package main

import (
	"errors"
	"log"
	"slices"

	"github.com/jackc/pgx/v5"
)

// stage is a commit that gives an order a status, with the routes of its events.
type stage struct {
	status string
	routes []string
}

func stagesOf(ref string) []stage {
	placed, paid := stage{"placed", routesOf(ref)}, stage{"paid", []string{"order.paid"}}
	switch steps {
	case "draft":
		return []stage{{status: "draft"}, placed}
	case "status":
		return []stage{placed, paid}
	case "charging":
		return []stage{placed, {status: "charging"}, paid}
	default:
		return []stage{placed}
	}
}

// placeInSteps is place with a transaction for each stage that the order still lacks.
func placeInSteps(ref, done string) (id int64, err error) {
	var status string
	err = db.QueryRow(ctx, "select id, status from orders where ref = $1", ref).Scan(&id, &status)
	if errors.Is(err, pgx.ErrNoRows) {
		err = db.QueryRow(ctx, "select nextval('orders_id_seq')").Scan(&id)
	}
	all := stagesOf(ref)
	next := 1 + slices.IndexFunc(all, func(s stage) bool { return s.status == status })
	for ; next < len(all) && err == nil; next++ {
		o := order{id: id, ref: ref}
		if next == len(all)-1 {
			o.done = done
		}
		err = o.advance(all[next])
	}
	return id, err
}

type order struct {
	id   int64
	ref  string
	done string // the statement that goes with the last stage; "" before that
}

func (o order) advance(s stage) error {
	store := func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "insert into orders values ($1, $2, $3) on conflict (id) do update set status = $3", o.id, o.ref, s.status)
		if err == nil && o.done != "" {
			_, err = tx.Exec(ctx, o.done, o.ref)
		}
		return err
	}
	announce := func(tx pgx.Tx) (err error) {
		for i := 0; i < len(s.routes) && err == nil; i++ {
			err = o.emit(tx, s.routes[i])
		}
		return err
	}
	if defect == "status-later" && s.status == "paid" {
		if err := transact(store); err != nil {
			return err
		}
		return transact(announce)
	}
	return transact(func(tx pgx.Tx) error {
		if err := store(tx); err != nil {
			return err
		}
		return announce(tx)
	})
}

const maxAttempts = 3

func transact(work func(pgx.Tx) error) error {
	err := pgx.BeginFunc(ctx, db, work)
	for attempt := 1; attempt < maxAttempts && err != nil && onError == "retry"; attempt++ {
		err = pgx.BeginFunc(ctx, db, work)
	}
	return err
}

func (o order) emit(tx pgx.Tx, route string) error {
	insert := func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "insert into outbox (route, ref, order_id) values ($1, $2, $3)", route, o.ref, o.id)
		return err
	}
	switch {
	case defect == "savepoint" && o.done != "":
		if err := pgx.BeginFunc(ctx, tx, insert); err != nil {
			log.Print(err)
		}
		return nil
	case onError == "reinsert" && pgx.BeginFunc(ctx, tx, insert) == nil:
		return nil
	default:
		return insert(tx)
	}
}
