package main

import (
	"context"
	"encoding/json"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

type order struct {
	Ref string `json:"ref"`
	SKU string `json:"sku"`
}

func serve(ctx context.Context, db *pgxpool.Pool) error {
	direct := &publisher{} // only for the defects
	defer direct.close()
	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		var o order
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&o); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if err := place(context.WithoutCancel(r.Context()), db, direct, o); err != nil && defect != "always-201" {
			log.Printf("order %s: %v", o.Ref, err)
			http.Error(w, "try again", http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusCreated)
	})
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	return server.ListenAndServe()
}

// place commits an order and its event together.
func place(ctx context.Context, db *pgxpool.Pool, direct *publisher, o order) error {
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "insert into orders (ref, sku) values ($1, $2)", o.Ref, o.SKU)
		switch {
		case err != nil || defect == "publish-after-commit":
		case defect == "publish-before-commit":
			err = direct.publish(ctx, event{ID: o.Ref, Ref: o.Ref})
		default:
			_, err = tx.Exec(ctx, "insert into outbox (ref) values ($1)", o.Ref)
		}
		return err
	})
	if err == nil && defect == "publish-after-commit" {
		return direct.publish(ctx, event{ID: o.Ref, Ref: o.Ref})
	}
	return err
}
