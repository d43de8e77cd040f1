//go:build all

package matrix

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

var (
	producerCount = flag.Int("producers", 4, "the number of generated producers")
	firstProducer = flag.Uint64("first", 15, "the seed of the first generated producer")
)

// design is a generated producer: a setting of testdata/producer, and a drill. It is sound unless it has a defect.
type design struct {
	transactions, events, relay, api, defect, drill string

	steps, onError string // see testdata/producer/steps.go; "" if the order is one batch of statements
	hasQuery       bool   // service.committed leaves out the orders that owe no further event
}

func (d design) String() string {
	words := []string{cmp.Or(d.defect, "sound"), d.drill, d.transactions, d.events, d.relay, d.api}
	if d.steps != "" {
		words = append(words, "steps="+d.steps, d.onError)
	}
	if d.hasQuery {
		words = append(words, "query")
	}
	return strings.Join(words, ",")
}

// producerDefects has the drill that exposes each defect, and the words of which its diagnosis must have some.
var producerDefects = map[string]struct{ drill, causes string }{
	"split":          {"failed-commit", "without its outbox row"},
	"outbox-first":   {"failed-commit", "separate commits"},
	"second-direct":  {"broker-unreachable", "only in memory|had no confirm"},
	"mark-first":     {"queue-full", "nacked|out of the outbox"},
	"no-reconnect":   {"broker-unreachable", "stopped publishing"},
	"stale-claim":    {"crash-before-publish", "claimed its row"},
	"cursor":         {"slow-commit", "passed over a commit"},
	"gives-up":       {"broker-unreachable", "gave up"},
	"claim-first":    {"repeated-request", "taken for a duplicate"},
	"not-idempotent": {"repeated-request", "second order"},
}

// stepDefects is producerDefects for an order in steps.
var stepDefects = map[string]struct{ drill, causes string }{
	"status-later": {"failed-commit", "a later outbox row has a transaction of its own"},
	"savepoint":    {"deadlock", "swallowed the error"},
}

func drawDesign(seed uint64) design {
	random := rand.New(rand.NewPCG(seed, 0))
	one := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	d := design{drill: one("failed-commit", "repeated-request", "slow-commit", "broker-unreachable", "crash-before-publish", "lost-confirm", "queue-full", "unroutable")}
	if ofSteps := rand.New(rand.NewPCG(seed, 1)); ofSteps.IntN(3) == 0 {
		d.drawSteps(ofSteps)
	} else if random.IntN(2) == 0 {
		d.defect = one(slices.Sorted(maps.Keys(producerDefects))...)
		d.drill = producerDefects[d.defect].drill
	}
	for d.api == "" || !d.isPossible() {
		d.transactions = one("one", "audit-first", "audit-last", "claim", "job")
		d.events = one("one", "two", "routes", "some", "varying", "batch", "gzip", "base64")
		d.relay = one("marking", "deleting", "leasing", "sleeping", "counting")
		d.api = one("plain", "refusing", "cookie", "token", "key")
	}
	return d
}

// drawSteps makes it a producer whose order may take several commits, under a drill that mostly fails some of them.
func (d *design) drawSteps(random *rand.Rand) {
	one := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	d.steps = one("one", "draft", "status", "charging")
	d.onError = one("respond", "retry", "reinsert")
	d.drill = one("failed-commit", "deadlock", "deadlock", "repeated-request", d.drill)
	d.defect = one("", "", "status-later", "savepoint")
	if d.defect != "" {
		d.drill = stepDefects[d.defect].drill
	}
	if d.defect == "status-later" {
		d.steps = one("status", "charging")
		d.onError = "respond" // a retry would hide it from this drill
	}
	d.hasQuery = (d.steps == "draft" || d.steps == "charging") && random.IntN(4) > 0
}

// stepsArePossible is isPossible for the steps.
func (d design) stepsArePossible() bool {
	switch {
	case d.steps != "one" && d.events == "some": // no query could return just the orders that need an event
		return false
	case d.api == "key": // its query must return the key of each event
		return d.steps != "charging" && (d.steps != "draft" || d.hasQuery)
	default:
		return d.defect != "status-later" || d.transactions != "job"
	}
}

// isPossible reports whether the settings go together, and whether the drill can trigger the defect.
func (d design) isPossible() bool {
	switch {
	case d.api == "key" && (d.transactions == "job" || d.events == "batch" || d.events == "base64"):
		return false
	case d.steps != "":
		return d.stepsArePossible()
	case d.defect == "claim-first":
		return d.transactions == "claim"
	case d.defect == "cursor": // a commit must be overtaken while the relay looks
		return d.transactions != "job" && d.relay != "sleeping"
	case d.defect == "not-idempotent": // two jobs of one request may be done as one
		return d.transactions != "job"
	default:
		return true
	}
}

func (d design) profile(producer, dir string) object {
	data := func(name string) string { return filepath.Join(dir, name) }
	request := object{"url": "http://127.0.0.1:{{port}}/checkout", "body": data("order.json"), "idempotent": true}
	service := object{
		"command": []string{producer, "api"}, "also": object{"relay": []string{producer, "relay"}}, "queue": "shipping",
		"pending": "select ref from outbox where state <> 'sent'", "pending_timeout": "8s",
		"env": object{
			"PORT": "{{port}}", "AMQP": "{{amqp}}", "DATABASE": "{{postgres}}", "PASSWORD": `{{env "LOGIN"}}`,
			"TRANSACTIONS": d.transactions, "EVENTS": d.events, "RELAY": d.relay, "API": d.api, "DEFECT": d.defect,
			"STEPS": d.steps, "ON_ERROR": d.onError,
		},
	}
	login, message := object{"url": "http://127.0.0.1:{{port}}/login", "body": `user=ann&password={{env "LOGIN"}}`}, object{}
	committed := "select ref from orders"
	switch d.api {
	case "refusing":
		request["refusal"] = []int{409}
	case "cookie":
		request["login"], request["success"] = login, []int{302}
	case "token":
		request["login"], request["headers"], login["token"] = login, object{"Authorization": "Bearer {{token}}"}, "body:/access"
	case "key":
		request["key"], message["request_key"] = "body:/id", "body:/order"
		service["pending"] = "select order_id from outbox where state <> 'sent'"
		committed = "select ref, id from orders"
	}
	if d.hasQuery || d.api == "key" {
		service["committed"] = committed + " where status not in ('draft', 'charging')"
	}
	return object{"name": "generated", "load": object{"rate": 30, "duration": "5s"}, "request": request, "message": message, "service": service, "setup": object{"sql": []string{data("schema.sql")}}}
}

func (d design) grade(r report) string {
	reasons := strings.Join(r.Reasons, " ")
	causes := cmp.Or(producerDefects[d.defect].causes, stepDefects[d.defect].causes)
	hasCause := slices.ContainsFunc(strings.Split(causes, "|"), func(words string) bool { return strings.Contains(reasons, words) })
	switch {
	case r.Status == "inconclusive", r.Status == "skipped" && d.defect != "":
		return unknown
	case d.defect == "" && r.Status != "fail", d.defect != "" && r.Status == "fail" && hasCause:
		return right
	default:
		return wrong
	}
}

// TestProducers_noVerdictIsWrong drills generated producers. No sound one may fail, no defect may pass or get
// another's diagnosis, and no file may have a secret of the login.
func TestProducers_noVerdictIsWrong(t *testing.T) {
	t.Parallel()
	spillway, producer, first := programtest.Spillway(t), programtest.Build(t, "./testdata/producer"), *firstProducer
	const atOnce = 4
	turns, marks := make(chan struct{}, atOnce), make([]string, *producerCount)
	var running sync.WaitGroup
	for i := range marks {
		d := drawDesign(first + uint64(i))
		turns <- struct{}{}
		running.Go(func() {
			defer func() { <-turns }()
			t.Run(fmt.Sprint(first+uint64(i), ",", d), func(t *testing.T) { marks[i] = d.run(t, spillway, producer) })
		})
	}
	running.Wait()
	counts := map[string]int{}
	for _, mark := range marks {
		counts[mark]++
	}
	fmt.Fprintf(os.Stdout, "%d producers from seed %d: %d right, %d unknown, %d wrong\n", len(marks), first, counts[right], counts[unknown], counts[wrong])
}

func (d design) run(t *testing.T, spillway, producer string) (mark string) {
	t.Helper()
	const password = "pass&word=4711"
	cmd, dir := producerCommand(t, spillway), t.TempDir()
	cmd.Env = append(cmd.Env, "LOGIN="+password)
	r := must.Get(runDrills(t, cmd, dir, d.profile(producer, must.Get(filepath.Abs("testdata/producer"))(t)), d.drill))(t)[0]
	mark = d.grade(r)
	if t.Logf("%s: %s, %s", mark, r.Status, r.Summary); mark == wrong {
		t.Errorf("wrong: %q", r.Reasons)
	}
	must.Do(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); bytes.Contains(text, []byte("issued-")) || bytes.Contains(text, []byte(password)) { // a directory has none
			t.Errorf("%s has a secret", path)
		}
		return err
	}))
	return mark
}

func TestProducers_directEventBesideBatches(t *testing.T) {
	t.Parallel()
	d := design{transactions: "claim", events: "batch", relay: "leasing", api: "token", defect: "second-direct", drill: "broker-unreachable"}
	d.run(t, programtest.Spillway(t), programtest.Build(t, "./testdata/producer"))
}

// At a low rate, a killed API is back before the next request, so no connection breaks. Nor does
// a response show that the session has ended, since it leads to a page that the profile lacks.
func TestProducers_logInAfterAnUnnoticedRestart(t *testing.T) {
	t.Parallel()
	d := design{transactions: "one", events: "one", relay: "marking", api: "cookie", drill: "crash-before-publish"}
	profile := d.profile(programtest.Build(t, "./testdata/producer"), must.Get(filepath.Abs("testdata/producer"))(t))
	profile["service"].(object)["env"].(object)["LOGIN_PAGE"] = "/session/new"
	cmd := producerCommand(t, programtest.Spillway(t))
	cmd.Args, cmd.Env = append(cmd.Args, "--rate", "3"), append(cmd.Env, "LOGIN=password-4711")
	r := must.Get(runDrills(t, cmd, t.TempDir(), profile, d.drill))(t)[0]
	recovered := slices.ContainsFunc(r.Checks, func(c check) bool { return c.Name == "recovery" && c.Status == "pass" })
	if r.Status == "fail" || !recovered {
		t.Errorf("%s: %s\n%+v", r.Status, r.Summary, r.Checks)
	}
}
