//go:build all

package matrix

import (
	"cmp"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

// producerCell is a drill of examples/shop.
type producerCell struct {
	defect, drill string
	cause         string // words of the diagnosis; "" if the drill must pass
	quick         bool   // it is in every sample
}

var producerCells = []producerCell{
	{"publish-before-commit", "failed-commit", "publishes before its commit", true},
	{"publish-after-commit", "crash-before-publish", "only in memory", false},
	{"no-confirms", "queue-full", "without confirms", false},
	{"no-confirms", "broker-unreachable", "without confirms", false},
	{"cursor", "slow-commit", "passed over a commit", true},
	{"new-id", "lost-confirm", "under a new id", true},
	{"always-201", "failed-commit", "2xx response and no order", false},
	{"ignore-refusals", "queue-full", "nacked", false},
	{"ignore-refusals", "unroutable", "returned", false},
	{"", "failed-commit", "", false}, {"", "repeated-request", "", true}, {"", "slow-commit", "", false}, {"", "broker-unreachable", "", false}, {"", "crash-before-publish", "", true},
	{"", "lost-confirm", "", true}, {"", "queue-full", "", true}, {"", "unroutable", "", false}, {"", "deadlock", "", true},
}

// TestRequests_verdictsAreTrue drills a producer in each way of following it. A defect must fail with its own
// diagnosis, and a sound outbox must pass.
func TestRequests_verdictsAreTrue(t *testing.T) {
	t.Parallel()
	spillway, dir := programtest.Spillway(t), must.Get(filepath.Abs("../../../examples/shop"))(t)
	shop := filepath.Join(t.TempDir(), "shop")
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-C", dir, "-buildvcs=false", "-o", shop, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	const atOnce = 4
	turns := make(chan struct{}, atOnce)
	var running sync.WaitGroup
	running.Go(func() {
		t.Run("late-binding/unroutable/queue", func(t *testing.T) {
			profile := shopProfile(dir, shop, "", "queue")
			profile["service"].(object)["also"] = object{"relay": []string{programtest.Build(t, "./testdata/latebinding"), "shipping", shop, "relay"}}
			producerCell{drill: "unroutable"}.run(t, spillway, profile)
		})
	})
	for i, c := range producerCells {
		for k, way := range []string{"queue", "path", "key"} {
			if !*whole && (!c.quick || i%3 != k) {
				continue
			}
			turns <- struct{}{}
			running.Go(func() {
				defer func() { <-turns }()
				t.Run(cmp.Or(c.defect, "sound")+"/"+c.drill+"/"+way, func(t *testing.T) { c.run(t, spillway, shopProfile(dir, shop, c.defect, way)) })
			})
		}
	}
	running.Wait()
}

func (c producerCell) run(t *testing.T, spillway string, profile object) {
	t.Helper()
	r := must.Get(runDrills(t, producerCommand(t, spillway), t.TempDir(), profile, c.drill))(t)[0]
	t.Logf("%s: %s", r.Status, r.Summary)
	if (c.cause == "" && r.Status != "pass") || (c.cause != "" && (r.Status != "fail" || !strings.Contains(strings.Join(r.Reasons, " "), c.cause))) {
		t.Errorf("%s, want %q: %q", r.Status, cmp.Or(c.cause, "a pass"), r.Reasons)
	}
}

// shopProfile follows the requests to the queue by their commits, to their effect, or by a key.
func shopProfile(dir, shop, defect, way string) object {
	also, message := object{"relay": []string{shop, "relay"}}, object{}
	service := object{
		"command": []string{shop, "api"}, "also": also, "queue": "shipping", "pending": "select ref from outbox where not sent",
		"env": object{"PORT": "{{port}}", "AMQP_URL": "{{amqp}}", "DATABASE_URL": "{{postgres}}", "DEFECT": defect},
	}
	switch way {
	case "path":
		also["consumer"], service["done"] = []string{shop, "consumer"}, object{"sql": "select id from inbox", "effects": "select ref, count(*) from shipments group by ref"}
		service["committed"] = "select ref from orders"
	case "key":
		message["request_key"], service["committed"] = "body:/ref", "select ref, ref from orders"
	}
	return object{
		"name": "shop", "load": object{"rate": 30, "duration": "5s"}, "message": message, "service": service, "setup": object{"sql": []string{filepath.Join(dir, "schema.sql")}},
		"request": object{"url": "http://127.0.0.1:{{port}}/orders", "body": filepath.Join(dir, "order.json")},
	}
}
