package main

import (
	"cmp"
	"log"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

func relay() {
	var p publisher
	pause, cursor := 50*time.Millisecond, int64(0)
	if relayKind == "sleeping" {
		pause = 3 * time.Second
	}
	for ; ; time.Sleep(pause) {
		all, err := fetch(cursor)
		if err == nil {
			err = send(&p, all)
		}
		if err != nil {
			log.Print(err)
		} else if len(all) > 0 && defect == "cursor" {
			cursor = all[len(all)-1].Position
		}
	}
}

// fetch returns the events that are due, and claims them if the relay does so.
func fetch(cursor int64) ([]event, error) {
	const due, columns = "(state = 'new' or state = 'claimed' and leased < now()) and position > $1", "position, id::text, route, ref, order_id"
	query := "select " + columns + " from outbox where " + due
	switch {
	case defect == "mark-first":
		query = "update outbox set state = 'sent' where " + due + " returning " + columns
	case defect == "stale-claim":
		query = "update outbox set state = 'claimed' where " + due + " returning " + columns
	case relayKind == "leasing":
		query = "update outbox set state = 'claimed', leased = now() + '4s' where " + due + " returning " + columns
	}
	rows, _ := db.Query(ctx, query, cursor)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[event])
	slices.SortFunc(all, func(a, b event) int { return int(a.Position - b.Position) })
	return all, err
}

func send(p *publisher, all []event) error {
	size := 1
	if events == "batch" {
		size = 10
	}
	for some := range slices.Chunk(all, size) {
		err := p.publish(some...)
		statement := "update outbox set state = 'sent' where position = any($1)"
		switch {
		case err != nil && defect == "gives-up":
			statement = "update outbox set state = 'dead' where position = any($1)"
			_, _ = db.Exec(ctx, "update outbox set attempts = attempts + 1 where position = any($1)", positions(some))
		case err != nil && relayKind == "counting":
			statement = "update outbox set attempts = attempts + 1 where position = any($1)"
		case err != nil:
			return err
		case relayKind == "deleting":
			statement = "delete from outbox where position = any($1)"
		}
		if _, markErr := db.Exec(ctx, statement, positions(some)); err != nil || markErr != nil {
			return cmp.Or(err, markErr)
		}
	}
	return nil
}

func positions(some []event) (all []int64) {
	for _, e := range some {
		all = append(all, e.Position)
	}
	return all
}
