//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestService_survivesAFreeze(t *testing.T) {
	t.Parallel()
	args := slices.Concat(inventoryExample(t), []string{"-r", "50", "-z", "4s"}, set("faults=[{kind: service.freeze, from: 1s, for: 2s}]"))
	r := runProfile(t, call{args: args, env: sharedServers(t).env()}, 0)
	r.noErrors(t)
	if frozen := r.evidence(t, "service.freeze", "processes_frozen"); frozen != 1 || r.Messages.Applied != 200 {
		t.Errorf("%v processes were frozen, and the account is %+v; want 1, and 200 applied", frozen, r.Messages)
	}
}

// The connections use TLS, whose certificates must verify at the proxy's addresses.
func TestService_networkFaultsOverTLS(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	s := sharedServers(t).behindTLS(t, a)
	const address = "{{amqp}}?cacertfile={{amqp_cacertfile}}&certfile={{amqp_certfile}}&keyfile={{amqp_keyfile}}&server_name_indication={{amqp_server_name}}"
	r := runProfile(t, call{env: s.env(), args: append(inventoryExample(t),
		"--tls-ca", a.file, "--tls-cert", a.clientCert, "--tls-key", a.key, "--tls-server-name", serverName,
		"-r", "50", "-z", "8s", // each message crosses three encrypted connections
		"--set", `service.env={AMQP_URL: "`+address+`", DATABASE_URL: "{{postgres}}"}`, "--set", "network.database_delay=2ms",
		"--set", "faults=[{kind: network.delay, from: 1s, for: 1s, delay: 50ms}, {kind: network.reset, target: database, from: 3s, for: 1s}, "+
			"{kind: postgres.held-snapshot, from: 3s, for: 2s}, {kind: broker.close-connections, side: workers, from: 6s, for: 1s}]",
	)}, 0)
	r.noErrors(t)
	if m := r.Messages; m.Applied != 400 {
		t.Errorf("account %+v, want 400 applied", m)
	}
	for kind, mark := range map[string]string{
		"network.delay": "service_packets", "network.reset": "service_packets", "postgres.held-snapshot": "horizon_transactions", "broker.close-connections": "connections_closed",
	} {
		if r.evidence(t, kind, mark) < 1 {
			t.Errorf("%s left no %s", kind, mark)
		}
	}
}

// Each case plants one defect seen in production.
func TestService_detectsDefects(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		variant string
		changes []change
		args    []string
		exit    int
		finding string
	}{
		"it acks before the commit": { // its first handler stays between the ack and the commit until the kill
			variant: "acks-early",
			args:    set("faults=[{kind: service.kill, from: 2s, for: 3s}]", "service.env.HOLD_ONCE="+filepath.Join(t.TempDir(), "{{vhost}}"), awaitLoss),
			exit:    4, finding: "lost",
		},
		"its inbox has no unique key": {
			changes: []change{{"schema.sql", "text PRIMARY KEY,\n    processed_at", "text NOT NULL,\n    processed_at"}},
			args:    slices.Concat([]string{"-z", "3s"}, set("faults=[]", "publish.replay.share=0.2", "publish.replay.after=1s")),
			exit:    4, finding: "duplicate-effects",
		},
		"it parks nothing": { // the drain has to outlast each retry delay to prove that
			variant: "parks-nothing",
			changes: []change{badOrders, {"definitions.json", `"message-ttl": 10000`, `"message-ttl": 1000`}, {"definitions.json", `"message-ttl": 60000`, `"message-ttl": 1000`}},
			args:    slices.Concat([]string{"-z", "3s"}, set("faults=[]", "drain.timeout=5s")),
			exit:    3, finding: "expectation",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			args := append(inventoryExample(t, row.changes...), row.args...)
			r := runProfile(t, call{args: withVariant(row.variant, args), env: s.env()}, row.exit)
			t.Log(r.finding(t, row.finding))
			s.discard(t, r.Run.ID)
		})
	}
}

// TestService_requeueLoopMissesAmplificationThreshold keeps the database stopped until the loop has
// turned often enough, on a machine of any speed.
func TestService_requeueLoopMissesAmplificationThreshold(t *testing.T) {
	t.Parallel()
	env, dir := takeStack(t).env(), filepath.Join(t.TempDir(), "out")
	args := slices.Concat(inventoryExample(t), []string{"-r", "15", "-z", endless, "-o", dir}, busy,
		set("faults=[{kind: postgres.stop, from: 1s, for: 9m}]", "thresholds=[retry_storm.amplification<2, messages.redelivered<300]"))
	p := start(t, call{args: withVariant("requeues", args), env: env})
	p.await(metricsLine)
	eventually(t, "three redeliveries for each message", func() bool {
		page := metricsPage(t, p)
		offered := metricSum(t, page, "spillway_arrivals_total", "")
		return offered > 100 && metricSum(t, page, "spillway_deliveries_total", `redelivered="true"`) > 3*offered
	})
	p.signal(os.Interrupt)
	r := readRun(t, p.wait(), dir, 3)
	if ratio, count := r.Thresholds[0], r.Thresholds[1]; result.OrZero(ratio.Observed) < 2 || !ratio.Undecided || count.Status() != "missed" {
		t.Errorf("thresholds %+v; want both beyond their limits, and only the count final", r.Thresholds)
	}
	stackServers(t, env).discard(t, r.Run.ID)
}

// The test follows docs/guides/service.md#copy-existing-queues, and the steps that it refers to, with the
// example as the user's service: its queues exist on a broker, and its binary is in spillway's
// working directory.
func TestService_documentedWalkthrough(t *testing.T) {
	t.Parallel()
	blocks := sectionBlocks(t, "guides/service.md", "Copy existing queues")
	steps := sectionBlocks(t, "guides/service.md", "Test a consumer")
	example := filepath.Dir(inventoryExample(t, change{"definitions.json", `"routing_key": "order.created"`, `"routing_key": "order.*"`})[1])
	s, vhost := sharedServers(t).vhost(t)
	s.define(t, vhost, filepath.Join(example, "definitions.json"))
	here := t.TempDir()
	for name, text := range map[string]string{ // for service.build: a program that becomes the example
		"go.mod":  "module inventory\n",
		"main.go": `package main; import "syscall"; func main() { panic(syscall.Exec(` + strconv.Quote(filepath.Join(example, "service")) + `, []string{"inventory"}, syscall.Environ())) }`,
	} {
		must.Do(t, os.WriteFile(filepath.Join(here, name), []byte(text), 0o600))
	}
	write := call{dir: here, args: strings.Fields(strings.Replace(command(t, blocks, "init"), "amqp://localhost", s.uri, 1)), env: []string{"SPILLWAY_MANAGEMENT=" + s.management}}
	if end := spillway(t, write); end.code != 0 {
		t.Fatalf("exit %d: %s", end.code, end.output())
	}
	load := filepath.Join(here, "load")
	text := must.Get(os.ReadFile(filepath.Join(load, "spillway.yaml")))(t)
	for _, want := range []string{
		`exchange: "orders"`, `routing_key: "order.*" # this is a binding pattern`, `parking: "inventory.orders.parking"`,
		`retry: ["inventory.orders.retry.2s","inventory.orders.retry.10s","inventory.orders.retry.1m"]`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
	validate := call{dir: here, args: strings.Fields(command(t, blocks, "profile validate"))}
	if missing := spillway(t, validate); missing.code != 2 || strings.Count(missing.stderr, "is required") != 1 {
		t.Errorf("want the command named as missing: exit %d: %s", missing.code, missing.output())
	}
	if again := spillway(t, write); again.code != 2 || !strings.Contains(again.stderr, "already exists") {
		t.Errorf("a second time: exit %d: %s", again.code, again.output())
	}

	schema := must.Get(os.ReadFile(filepath.Join(example, "schema.sql")))(t)
	for name, text := range map[string]string{
		"message.json": blockWithPrefix(t, steps, "{"), "../schema.sql": string(schema),
		"spillway.yaml": blockWithPrefix(t, steps, "name: ") + "  " + blockWithPrefix(t, blocks, "definitions: "),
	} {
		must.Do(t, os.WriteFile(filepath.Join(load, name), []byte(text), 0o600))
	}
	if end := spillway(t, validate); end.code != 0 {
		t.Errorf("exit %d: %s", end.code, end.output())
	}
	r := runProfile(t, call{dir: here, args: append(strings.Fields(command(t, blocks, "run")), "-z", "2s"), env: sharedServers(t).env(), brief: true}, 0)
	if want := strings.Replace(strings.TrimSpace(blockWithPrefix(t, blocks, "PASS ")), "3,000", "200", 1); !strings.Contains(r.stdout, want) {
		t.Errorf("it does not say %q:\n%s", want, r.stdout)
	}
}

// sectionBlocks returns the indented blocks of a section of a page in docs.
func sectionBlocks(t *testing.T, name, heading string) (blocks []string) {
	t.Helper()
	page := must.Get(os.ReadFile(filepath.Join(suite.repository, "docs", name)))(t)
	_, rest, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ := strings.Cut(rest, "\n## ")

	for _, block := range regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(section, -1) {
		blocks = append(blocks, regexp.MustCompile(`(?m)^    `).ReplaceAllString(block, ""))
	}
	return blocks
}

// blockWithPrefix returns the first block that begins with a text.
func blockWithPrefix(t *testing.T, blocks []string, with string) string {
	t.Helper()
	i := slices.IndexFunc(blocks, func(b string) bool { return strings.HasPrefix(b, with) })
	if i < 0 {
		t.Fatalf("no block begins with %q:\n%s", with, strings.Join(blocks, "\n"))
	}
	return blocks[i]
}

// command returns the first command line with a subcommand, without the program's name.
func command(t *testing.T, blocks []string, subcommand string) string {
	t.Helper()
	for _, line := range strings.Split(strings.Join(blocks, ""), "\n") {
		if rest, is := strings.CutPrefix(line, "spillway "); is && strings.HasPrefix(rest, subcommand+" ") {
			return rest
		}
	}
	t.Fatalf("the page has no command %q", subcommand)
	return ""
}
