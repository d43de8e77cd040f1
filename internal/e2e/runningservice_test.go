//go:build all

package e2e

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/topology"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

const handledMessages = "service.done.sql=select message_id, processed_at from processed_messages where processed_at >= $1"

// inUse holds the existing queues and database of a running service, including one parked message
// that is not the run's.
type inUse struct {
	shared
	channel *amqp.Channel // on the virtual host
	example string        // directory of the service
	reader  string        // database URI of a read-only user
}

func setUpInUse(t *testing.T) *inUse {
	t.Helper()
	example := filepath.Dir(inventoryExample(t, change{"order.json", "{{int 1 5}}", "{{int 0 3}}"})[1])
	s, vhost := sharedServers(t).vhost(t)
	plan := s.define(t, vhost, filepath.Join(example, "definitions.json"))
	u := &inUse{shared: s, example: example, channel: s.channel(t, vhost)}
	must.Do(t, u.channel.PublishWithContext(t.Context(), "", plan.Parking, true, false, amqp.Publishing{MessageId: "theirs", Body: []byte("theirs")}))
	awaitReady(t, u.channel, plan.Parking, 1)
	u.setUpDatabase(t, vhost)
	return u
}

// define declares the example's queues in a virtual host.
func (s shared) define(t *testing.T, vhost, file string) *topology.Plan {
	t.Helper()
	text := must.Get(os.ReadFile(file))(t)
	plan := must.Get(topology.FromDefinitions(text, topology.Path{Work: "inventory.orders"}))(t)
	must.Do(t, s.api(t).Import(t.Context(), vhost, plan.Definitions))
	return plan
}

func (u *inUse) setUpDatabase(t *testing.T, name string) {
	t.Helper()
	reader, _ := u.role(t) // dropped after the database
	server, quoted := u.connect(t), pgx.Identifier{name}.Sanitize()
	must.Get(server.Exec(t.Context(), "create database "+quoted))(t)
	t.Cleanup(func() {
		must.Get(server.Exec(context.Background(), "drop database "+quoted+" with (force)"))(t)
	})
	u.shared, u.reader = u.database(t, name), reader.database(t, name).postgres
	schema := must.Get(os.ReadFile(filepath.Join(u.example, "schema.sql")))(t)
	at := must.Get(url.Parse(u.reader))(t)
	text := string(schema) + "; grant select on processed_messages to " + at.User.Username()
	must.Get(u.connect(t).PgConn().Exec(t.Context(), text).ReadAll())(t)
}

// serve starts the service outside spillway.
func (u *inUse) serve(t *testing.T) {
	t.Helper()
	cmd := exec.Command(filepath.Join(u.example, "service"))
	cmd.Env = []string{"AMQP_URL=" + u.uri, "DATABASE_URL=" + u.postgres, "PREFETCH=16"}
	must.Do(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	eventually(t, "a consumer", func() bool { return depth(t, u.channel, "inventory.orders").Consumers > 0 })
}

func TestRunningService_isMeasuredAndLeftIntact(t *testing.T) {
	t.Parallel()
	u := setUpInUse(t)
	broker := []string{"SPILLWAY_URI=" + u.uri, "SPILLWAY_MANAGEMENT=" + u.management}
	dir := filepath.Join(t.TempDir(), "load")
	if end := spillway(t, call{args: []string{"init", "--running", "--queue", "inventory.orders", dir}, env: broker}); end.code != 0 {
		t.Fatalf("exit %d: %s", end.code, end.output())
	}
	must.Do(t, os.Rename(filepath.Join(u.example, "order.json"), filepath.Join(dir, "message.json")))
	args := []string{"run", filepath.Join(dir, "spillway.yaml"), "-r", "100", "-z", "3s", "--set", handledMessages}
	fullEnv := append(slices.Clone(broker), "SPILLWAY_POSTGRES="+u.reader)
	u.refused(t, call{args: args, env: fullEnv}, 6, `queue "inventory.orders" has no consumer; start the service first`)
	u.serve(t)
	must.Get(u.channel.QueueDeclare("mine", false, false, true, false, nil))(t)
	u.refused(t, call{args: append(slices.Clone(args), "--set", "service.queue=mine"), env: fullEnv}, 6, `queue "mine" is exclusive`)
	u.refused(t, call{args: append(slices.Clone(args), "--set", "service.parking=none"), env: fullEnv}, 6, `service.parking: there is no queue "none"`)
	u.refused(t, call{args: args}, 2, "give the broker that has inventory.orders with --uri")
	u.refused(t, call{args: args, env: broker}, 2, "give its address with --postgres")

	r := runProfile(t, call{args: append(slices.Clone(args), "--set", someParked), env: fullEnv}, 0)
	r.noErrors(t)
	m := r.Messages
	if m.Applied+m.Parked != 300 || m.Parked < 40 || m.Parked > 110 || r.Latency.Sojourn == nil || r.Latency.Sojourn.Count != m.Applied {
		t.Errorf("account %+v, want 300 applied or parked, the latter one in four", m)
	}
	awaitReady(t, u.channel, "inventory.orders.parking", int(m.Parked)+1)
	if stored := int64(depth(t, u.channel, "inventory.orders.parking").Messages); stored != m.Parked+1 || r.Run.Kept {
		t.Errorf("%d messages are parked, want the run's %d and one of others; kept %v", stored, m.Parked, r.Run.Kept)
	}
	major, minor, _ := rabbit.MajorMinor(r.Environment.Broker.Version)
	canPeek := major > 4 || (major == 4 && minor >= 3)
	if counted := slices.ContainsFunc(r.Findings, func(f result.Finding) bool { return f.Code == "not-read" }); counted == canPeek {
		t.Errorf("RabbitMQ %s: parked messages were only counted: %v", r.Environment.Broker.Version, counted)
	}
	_, command, _ := strings.Cut(r.finding(t, "left-behind"), "to remove them: spillway ")
	at := must.Get(url.Parse(u.uri))(t)
	password, _ := at.User.Password()
	end := spillway(t, call{args: strings.Fields(command), env: []string{"SPILLWAY_PASSWORD=" + password}})
	if want := fmt.Sprintf("%d of %d parked messages removed", m.Parked, m.Parked+1); end.code != 0 || !strings.Contains(end.stdout, want) {
		t.Errorf("%s: exit %d, want %q: %s", command, end.code, want, end.output())
	}
	eventually(t, "that of others to be back", func() bool { return depth(t, u.channel, "inventory.orders.parking").Messages == 1 })
}

// refused checks that a call fails before any load, with an exit code and a message.
func (u *inUse) refused(t *testing.T, c call, code int, want string) {
	t.Helper()
	end := spillway(t, c)
	if end.code != code || !strings.Contains(end.stderr, want) || strings.Contains(end.stderr, "ready after") {
		t.Errorf("exit %d: %s\nwant %d: %s", end.code, end.output(), code, want)
	}
}
