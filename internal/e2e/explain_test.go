//go:build all

package e2e

import (
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/must"
)

// listedMessages returns the rows of messages.csv without the header.
func listedMessages(t *testing.T, r run) [][]string {
	t.Helper()
	file := must.Get(os.Open(filepath.Join(r.dir, journal.FileMessages)))(t)
	defer file.Close()
	return must.Get(csv.NewReader(file).ReadAll())(t)[1:]
}

// wantExplanation runs spillway explain, and wants texts in its output, in order.
func wantExplanation(t *testing.T, args []string, wants ...string) {
	t.Helper()
	end := spillway(t, call{args: append([]string{"explain"}, args...)})
	rest := end.stdout
	for _, want := range wants {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found || end.code != 0 {
			t.Fatalf("exit %d, want 0 and %q in\n%s", end.code, want, end.output())
		}
	}
	t.Log(end.stdout)
}

func TestExplain_messageLostByWorkerProcess(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	args := inProcesses("-r", "80", "-z", "2s", "--set", "workers.ack=auto", "--set", "faults=[{kind: workers.kill, point: before-commit, from: 0s, for: 2s}]")
	r := runProfile(t, s.call(args...), result.ExitBroken)
	defer s.discard(t, r.Run.ID)
	rows := listedMessages(t, r)
	if int64(len(rows)) != r.Messages.Lost || rows[0][1] != journal.Lost {
		t.Fatalf("messages.csv has %q, want %d lost messages", rows, r.Messages.Lost)
	}
	id := rows[0][0]
	if finding := r.finding(t, "lost"); !strings.Contains(finding, id) || !strings.Contains(finding, "spillway explain "+r.dir) {
		t.Errorf("finding %q names no id or no command", finding)
	}
	wantExplanation(t, []string{r.dir}, "lost: ", id)
	wantExplanation(t, []string{r.dir, id}, "lost: ", "Timeline", "due", "sent", "confirmed")
	timelines := string(must.Get(os.ReadFile(filepath.Join(r.dir, journal.FileTimelines)))(t))
	for _, want := range []string{"to a worker, attempt 1", "before the work was done", `"faults":["workers.kill"]`} {
		if !strings.Contains(timelines, want) { // of the message at which the worker was killed; others may have been in its socket
			t.Errorf("no timeline has %q:\n%s", want, timelines)
		}
	}

	// A later run without a problem replaces all of it.
	readRun(t, spillway(t, s.call(short("-o", r.dir)...)), r.dir, result.ExitPass)
	if _, err := os.Stat(filepath.Join(r.dir, journal.FileMessages)); err == nil {
		t.Error("messages.csv of the earlier run is left")
	}
	wantExplanation(t, []string{r.dir}, "none of ")
}

// droppingService logs and acks a message that it could not store.
const droppingService = `package main

import (
	"context"
	"log"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	db := must(pgxpool.New(context.Background(), os.Getenv("DATABASE_URL")))
	ch := must(must(amqp.Dial(os.Getenv("AMQP_URL"))).Channel())
	for d := range must(ch.Consume("orders", "", false, false, false, false, nil)) {
		if _, err := db.Exec(context.Background(), "insert into done values ($1, now())", d.CorrelationId); err != nil {
			log.Printf("dropped %s: %v", d.MessageId, err)
			log.Printf("gave up on %s", d.CorrelationId)
		}
		_ = d.Ack(false)
	}
}
`

const droppingProfile = `name: dropping
load: {rate: 50, warmup: 0s, duration: 4s}
message: {routing_key: orders, body: order.json, properties: {correlation_id: "order-{{seq}}"}}
service:
  command: [%s]
  env: {AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}
  queue: orders
  done: {sql: "select id, at from done where at >= $1", key: "order-{{seq}}"}
setup: {definitions: definitions.json, sql: [schema.sql]}
drain: {timeout: 20s}
faults: [{kind: network.reset, target: database, from: 1s, for: 2s}]
`

func TestExplain_messageLostByService(t *testing.T) {
	t.Parallel()
	s, dir := sharedServers(t), t.TempDir()
	service := must.Get(buildChanged("dropping", ".", "./internal/dropping", map[string]string{"internal/dropping/main.go": droppingService}))(t)
	for name, text := range map[string]string{
		"spillway.yaml": fmt.Sprintf(droppingProfile, service), "order.json": `{"order": "order-{{seq}}"}`, "schema.sql": "create table done (id text, at timestamptz);",
		"definitions.json": `{"queues": [{"name": "orders", "durable": true, "auto_delete": false, "arguments": {}}]}`,
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	r := runProfile(t, s.call("run", filepath.Join(dir, "spillway.yaml")), result.ExitBroken)
	defer s.discard(t, r.Run.ID)
	rows, log := listedMessages(t, r), string(must.Get(os.ReadFile(filepath.Join(r.dir, "service-1.log")))(t))
	if int64(len(rows)) != r.Messages.Lost {
		t.Fatalf("messages.csv has %d rows, want %d", len(rows), r.Messages.Lost)
	}
	for _, row := range rows {
		if row[1] != journal.Lost || !strings.Contains(log, "dropped "+row[0]) {
			t.Errorf("the service did not log that it dropped %q", row)
		}
	}
	id, key := rows[0][0], rows[0][len(rows[0])-1]
	wantExplanation(t, []string{r.dir, key, "--json"}, id, `"key": "order-`+rows[0][2]+`"`, "gave up on "+key+`"`)
	wantExplanation(t, []string{r.dir, id}, "business key "+key, "active fault: network.reset", "delivered  from orders", "acked      by the service", "service-1.log:", "dropped "+id, "gave up on "+key)
	page := string(must.Get(os.ReadFile(filepath.Join(r.dir, result.FileReport)))(t))
	for _, want := range []string{"never processed", "by due time", "service-1.log", "spillway explain " + r.dir + " " + id} {
		if !strings.Contains(page, want) {
			t.Errorf("the report lacks %q", want)
		}
	}
}
