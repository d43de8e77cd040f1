package main

import (
	"fmt"
	"math/rand/v2"

	"spillway/internal/profile"
)

// waitCase is a command that a user waits for. Its scripts run beside waitProfile, with the build on PATH and its source in $TREE.
type waitCase struct {
	name             string
	profile          func(r *rand.Rand, size int) string // size is 1 or 10
	prepare, command string
	hasOneSize       bool
}

const waitProfile = "p.yaml"

// drawnWorkers returns profiles whose load is a share of what their 16 handlers take. A larger one has more handlers.
func drawnWorkers(broker string, share float64) func(*rand.Rand, int) string {
	return func(r *rand.Rand, size int) string {
		milliseconds := between(r, 80, 160)
		return fmt.Sprintf(`broker: %s
load: {rate: %.0f, warmup: 1s, duration: 4s}
workers: {count: 2, concurrency: %d, prefetch: %d, service: {mean: %dms}}
expect: {busy_machine: true}
`, broker, share*float64(16*size*1000/milliseconds), 8*size, 16*size, milliseconds)
	}
}

// drawnService returns a profile of examples/inventory, whose four handlers a trigger slows to about 100 msg/s.
func drawnService(r *rand.Rand, _ int) string {
	return fmt.Sprintf(`load: {rate: %d, warmup: 1s, duration: 4s}
message: {exchange: orders, routing_key: order.created, body: order.json, properties: {content_type: application/json, type: order.created}}
service:
  command: [./inventory]
  env: {AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}", PREFETCH: "4"}
  queue: inventory.orders
  writes: {effects: [reservations, stock.reserved]}
setup: {definitions: definitions.json, sql: [schema.sql, slow.sql]}
expect: {busy_machine: true}
`, between(r, 26, 34))
}

const (
	buildService = `cp "$TREE"/examples/inventory/*.json "$TREE"/examples/inventory/*.sql . && go build -C "$TREE"/examples/inventory -o "$PWD"/inventory .
echo 'CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.03); RETURN NEW; END $$;
CREATE TRIGGER slow BEFORE INSERT ON reservations FOR EACH ROW EXECUTE FUNCTION slow();' >slow.sql
`
	commitAndChange = `git init -q && git add . && git -c user.name=lab -c user.email=lab@example.com commit -qm base && echo '# a change' >>p.yaml`
	makeRun         = "spillway run p.yaml -o earlier"
	goExamples      = `go test -C "$TREE" -count=1 -vet=off -run ^Example ./loadgen/... ./workers/... ./profiles`
)

func waitCases() []waitCase {
	light, busy := drawnWorkers(profile.BrokerRabbitMQ, 0.25), drawnWorkers(profile.BrokerRabbitMQ, 0.7)
	timed := func(args string) string { return "spillway " + args + " --verbose" }
	cases := []waitCase{
		{name: "run-advice", profile: drawnWorkers(profile.BrokerRabbitMQ, 1.5), command: timed("run p.yaml --set 'thresholds=[p99<1s]'")},
		{name: "search", profile: light, command: timed("search p.yaml")},
		{name: "search-slo", profile: light, command: timed("search p.yaml --slo 'p99<400ms'")},
		{name: "sweep", profile: busy, command: timed("sweep p.yaml --vary workers.count=1,2,4 --vary workers.ack_batch=1,8")},
		{name: "gate", profile: busy, prepare: commitAndChange, command: timed("gate p.yaml --base HEAD")},
		{name: "plan", profile: busy, command: timed("plan p.yaml --outage 5m --slo 'age<10m'")},
		{name: "plan-from", profile: busy, prepare: makeRun, command: timed("plan --from earlier --rate 50 --outage 5m --slo 'age<10m'")},
		{name: "report", profile: busy, prepare: makeRun, command: "spillway report earlier --format html"},
		{name: "go-examples", profile: light, prepare: goExamples, command: goExamples, hasOneSize: true},
	}
	for _, broker := range append([]string{profile.BrokerRabbitMQ}, otherBrokers...) {
		cases = append(cases, waitCase{name: "run-" + broker, profile: drawnWorkers(broker, 0.5), command: timed("run p.yaml")})
	}

	for _, c := range []struct{ name, prepare, args string }{
		{"run", "", "run p.yaml"},
		{"search", "", "search p.yaml"},
		{"gate", commitAndChange, "gate p.yaml --base HEAD --drills crash-after-commit"},
		{"plan", "", "plan p.yaml --rate 200 --slo 'p99<1s'"},
		{"drill", "", "drill p.yaml --only crash-after-commit"},
	} {
		cases = append(cases, waitCase{name: "service-" + c.name, profile: drawnService, prepare: buildService + c.prepare, command: timed(c.args), hasOneSize: true})
	}
	return cases
}
