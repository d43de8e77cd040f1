//go:build servers

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
)

const exampleDir = "examples/inventory"

// variant is a patch of the example, which users copy, and which therefore has no switches.
type variant struct{ name, file, from, to string }

// variants are alternative behaviours of the example service, selected by its first argument:
// defects seen in production, and other ways to report finished work. One build contains all.
var variants = []variant{
	{"acks-early", "consume.go", "	ctx = context.WithoutCancel(ctx)", "	if is(\"acks-early\") {\n		ackFirst(d)\n	}\n	ctx = context.WithoutCancel(ctx)"},
	{"never-acks", "consume.go", "	order, err := readOrder(d)\n", "	if is(\"never-acks\") {\n		d.Acknowledger = quiet{}\n	}\n	order, err := readOrder(d)\n"},
	{"acks-late", "consume.go", "		return d.Ack(false)\n", "		if is(\"acks-late\") {\n			return ackLate(*d)\n		}\n		return d.Ack(false)\n"},
	{"logs", "consume.go", "	order, err := readOrder(d)\n", "	logTry(d)\n	order, err := readOrder(d)\n"},
	{"discards", "consume.go", "	tier := nextTier(d)\n", "	if is(\"discards\") {\n		return d.Ack(false)\n	}\n	tier := nextTier(d)\n"},
	{"requeues", "consume.go", "	tier := nextTier(d)\n", "	if is(\"requeues\") {\n		return d.Nack(false, true)\n	}\n	tier := nextTier(d)\n"},
	{
		"parks-nothing", "consume.go", "	case errors.Is(err, errBadMessage):\n",
		"	case !is(\"parks-nothing\") && errors.Is(err, errBadMessage):\n",
	},
	{"parks-nothing", "retry.go", "	return \"\"\n", "	if is(\"parks-nothing\") {\n		return tiers[0]\n	}\n	return \"\"\n"},
	{"tells-all", "reserve.go", "`INSERT INTO reservations (", "told()+`INSERT INTO reservations ("},
	{"goes-by-header", "reserve.go", "order{messageID: d.MessageId}", "order{messageID: idOf(d)}"},
	{
		"goes-by-header", "reserve.go", "	hasIDs := ",
		"	if n, given := d.Headers[\"tries\"]; is(\"goes-by-header\") && given && n != int64(3) {\n		return o, errBadMessage\n	}\n	hasIDs := ",
	},
}

const variantsCode = `package main

import (
	"fmt"
	"os"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

func is(habit string) bool { return len(os.Args) > 1 && os.Args[1] == habit }

// logTry prints the time and the message of each delivery, if LOG_TRIES is set.
func logTry(d *amqp.Delivery) {
	if os.Getenv("LOG_TRIES") != "" {
		fmt.Println("try", time.Now().Unix(), d.MessageId)
	}
}

// ackFirst acks a delivery before anything is done, and once only. The handler that creates the
// directory HOLD_ONCE then keeps its message until the process is killed.
func ackFirst(d *amqp.Delivery) {
	_ = d.Ack(false)
	d.Acknowledger = quiet{}
	if os.Mkdir(os.Getenv("HOLD_ONCE"), 0o700) == nil {
		select {}
	}
}

// ackLate acks after a delay, as a service does that batches its acks. SIGTERM does not wait for it.
func ackLate(d amqp.Delivery) error {
	time.AfterFunc(400*time.Millisecond, func() { _ = d.Ack(false) })
	return nil
}

type quiet struct{}

func (quiet) Ack(uint64, bool) error        { return nil }
func (quiet) Nack(uint64, bool, bool) error { return nil }
func (quiet) Reject(uint64, bool) error     { return nil }

// told publishes an event about each reservation, as the service does about each refusal.
func told() string {
	if !is("tells-all") {
		return ""
	}
	return "WITH told AS (INSERT INTO outbox (message_id, type, payload) VALUES ($1, 'inventory.reserved', '{}')) "
}

func idOf(d *amqp.Delivery) string {
	if !is("goes-by-header") {
		return d.MessageId
	}
	id, _ := d.Headers["x-event-id"].(string)
	return id
}
`

// exampleBinary builds the example service with its variants, once for all tests.
var exampleBinary = sync.OnceValues(func() (binary string, err error) {
	files := map[string]string{exampleDir + "/habits.go": variantsCode}
	for _, h := range variants {
		h.file = exampleDir + "/" + h.file
		if err := h.apply(files); err != nil {
			return "", err
		}
	}
	return buildChanged("service", exampleDir, ".", files)
})

// buildChanged builds a program with some source files replaced by an overlay (go help build,
// -overlay), so the tree is not modified.
func buildChanged(name, tree, program string, files map[string]string) (binary string, err error) {
	binary = filepath.Join(suite.scratch, name)
	dir := binary + "-files"
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	replaced := map[string]string{}
	for file, text := range files {
		changed := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(changed, []byte(text), 0o600); err != nil {
			return "", err
		}
		replaced[filepath.Join(suite.repository, file)] = changed
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		return "", err
	}
	return binary, build(filepath.Join(suite.repository, tree), program, binary, "-overlay="+list)
}

// apply patches the variant into its file.
func (v variant) apply(files map[string]string) error {
	text, changed := files[v.file]
	if !changed {
		data, err := os.ReadFile(filepath.Join(suite.repository, v.file))
		if err != nil {
			return err
		}
		text = string(data)
	}
	if n := strings.Count(text, v.from); n != 1 {
		return fmt.Errorf("%s holds %q %d times, want once: adapt the variant %s to the code", v.file, v.from, n, v.name)
	}
	files[v.file] = strings.Replace(text, v.from, v.to, 1)
	return nil
}

// change is a text replacement in a file of the example.
type change struct{ file, from, to string }

// exampleQueries is a service.done for the examples with a table of reservations. In place of their
// service.writes, it lets a single run count duplicates, and spares a drill its reference runs.
const exampleQueries = `{sql: "select message_id, processed_at from processed_messages where processed_at >= $1", ` +
	`effects: "select message_id, count(*) from reservations group by message_id"}`

var (
	// byQueries has the settings that put exampleQueries into the profile of an example.
	byQueries = []string{"service.writes={}", "service.done=" + exampleQueries}
	// withQueries does that in the file of the inventory example, and asShipped undoes it.
	withQueries = change{"spillway.yaml", "writes: {effects: [reservations, stock.reserved]}", "done: " + exampleQueries}
	asShipped   = change{withQueries.file, withQueries.to, withQueries.from}
)

// inventoryExample copies the example's directory, applies withQueries and the changes, links the
// binary into it, and returns the arguments that run it.
func inventoryExample(t *testing.T, changes ...change) []string {
	t.Helper()
	binary := must.Get(exampleBinary())(t)
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS(filepath.Join(suite.repository, exampleDir))))
	for _, c := range append([]change{withQueries}, changes...) {
		path := filepath.Join(dir, c.file)
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), c.from) {
			t.Fatalf("%s has no %q: %v", c.file, c.from, err)
		}
		must.Do(t, os.WriteFile(path, []byte(strings.Replace(string(text), c.from, c.to, 1)), 0o644))
	}
	service := filepath.Join(dir, "service")
	must.Do(t, os.Symlink(binary, service))
	return append([]string{"run", filepath.Join(dir, "spillway.yaml"), "-r", "100", "-z", "6s"}, set("service.command=["+service+"]", "drain.timeout=60s")...)
}

// withVariant returns args with the service's variant selected.
func withVariant(name string, args []string) []string {
	service := filepath.Join(filepath.Dir(args[1]), "service")
	return append(args, set("service.command=["+service+", "+name+"]")...)
}

// badOrders makes one order in four invalid, with a count of 0.
var badOrders = change{"order.json", "{{int 1 5}}", "{{int 0 3}}"}

// someParked lets a run with badOrders pass without a fault.
const someParked = "thresholds=[messages.parked<=150]"

// These shorten the wait for messages that never come; see runUntilIdle.
const (
	awaitLoss  = "drain.timeout=10s"
	awaitStall = "drain.timeout=7s" // its idle time exceeds result.StallTime
)
