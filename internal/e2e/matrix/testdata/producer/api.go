package main

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"hash/crc32"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

var (
	sessions sync.Map // a restart ends them
	direct   publisher
)

func serve() error {
	if transactions == "job" {
		go runJobs()
	}
	http.HandleFunc("POST /login", logIn)
	http.HandleFunc("POST /checkout", checkOut)
	return http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), nil)
}

func logIn(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("password") != os.Getenv("PASSWORD") {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	session := "issued-" + rand.Text()
	sessions.Store(session, true)
	log.Print("welcome, ", session)
	if api == "cookie" {
		http.SetCookie(w, &http.Cookie{Name: "session", Value: session})
	}
	_ = json.NewEncoder(w).Encode(map[string]string{"access": session})
}

func isLoggedIn(r *http.Request) bool {
	session := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	if cookie, err := r.Cookie("session"); err == nil {
		session = cookie.Value
	}
	_, known := sessions.Load(session)
	return known || api != "cookie" && api != "token"
}

// draw returns a number below n that depends on a request.
func draw(ref string, n uint32) uint32 { return crc32.ChecksumIEEE([]byte(ref)) % n }

func checkOut(w http.ResponseWriter, r *http.Request) {
	var o struct{ Ref string }
	switch err := json.NewDecoder(r.Body).Decode(&o); {
	case err != nil:
		w.WriteHeader(http.StatusBadRequest)
	case !isLoggedIn(r) && api == "cookie":
		http.Redirect(w, r, cmp.Or(os.Getenv("LOGIN_PAGE"), "/login"), http.StatusFound)
	case !isLoggedIn(r):
		w.WriteHeader(http.StatusUnauthorized)
	case api == "refusing" && draw(o.Ref, 5) == 0:
		w.WriteHeader(http.StatusConflict)
	default:
		id, err := take(o.Ref)
		respond(w, r, id, err)
	}
}

func respond(w http.ResponseWriter, r *http.Request, id int64, err error) {
	switch {
	case err != nil:
		log.Print(err)
		w.WriteHeader(http.StatusServiceUnavailable)
	case api == "cookie":
		http.Redirect(w, r, "/thanks", http.StatusFound)
	default:
		_ = json.NewEncoder(w).Encode(map[string]int64{"id": id})
	}
}

// take makes the transactions of a request, and returns the id of its order.
func take(ref string) (id int64, err error) {
	switch transactions {
	case "job":
		_, err = db.Exec(ctx, "insert into jobs (ref) select $1 where $2 or not exists (select from jobs where ref = $1)", ref, defect == "not-idempotent")
		return 0, err
	case "audit-first":
		_, err = db.Exec(ctx, "insert into audit values ($1)", ref)
	case "audit-last":
		defer func() { _, _ = db.Exec(ctx, "insert into audit values ($1)", ref) }()
	case "claim":
		claim, err := db.Exec(ctx, "insert into idempotency_keys values ($1) on conflict do nothing", ref)
		if err != nil || claim.RowsAffected() == 0 && defect == "claim-first" {
			return 1, err
		}
	}
	if err != nil {
		return 0, err
	}
	return place(ref, "select $1::text")
}

func runJobs() {
	for range time.Tick(50 * time.Millisecond) {
		rows, _ := db.Query(ctx, "select ref from jobs where not done")
		refs, _ := pgx.CollectRows(rows, pgx.RowTo[string])
		for _, ref := range refs {
			_, _ = place(ref, "update jobs set done = true where ref = $1") // it is tried again
		}
	}
}

func routesOf(ref string) []string {
	all := []string{"order.placed", "order.priced", "order.packed"}
	switch events {
	case "two":
		return all[:2]
	case "routes":
		return []string{all[0], "invoice.requested"}
	case "some":
		return all[:min(1, draw(ref, 3))]
	case "varying":
		return all[:1+draw(ref, 3)]
	default:
		return all[:1]
	}
}

// place commits an order and its events, unless it exists. The statement done goes with the order.
func place(ref, done string) (id int64, err error) {
	if steps != "" {
		return placeInSteps(ref, done)
	}
	err = db.QueryRow(ctx, "select id from orders where ref = $1 and not $2", ref, defect == "not-idempotent").Scan(&id)
	if !errors.Is(err, pgx.ErrNoRows) {
		return id, err
	}
	if err := db.QueryRow(ctx, "select nextval('orders_id_seq')").Scan(&id); err != nil {
		return 0, err
	}
	order, outbox := &pgx.Batch{}, &pgx.Batch{} // each is a transaction
	order.Queue("insert into orders values ($1, $2)", id, ref)
	order.Queue(done, ref)
	batches := map[string][]*pgx.Batch{"split": {order, outbox}, "outbox-first": {outbox, order}}[defect]
	if batches == nil {
		batches, outbox = []*pgx.Batch{order}, order
	}
	for _, route := range routesOf(ref) {
		outbox.Queue("insert into outbox (route, ref, order_id) values ($1, $2, $3)", route, ref, id)
	}
	for _, batch := range batches {
		if err := db.SendBatch(ctx, batch).Close(); err != nil {
			return 0, err
		}
	}
	if defect == "second-direct" {
		_ = direct.publish(event{ID: rand.Text(), Route: "order.noted", Ref: ref, Order: id})
	}
	return id, nil
}
