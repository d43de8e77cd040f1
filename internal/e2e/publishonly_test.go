//go:build servers

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestPublishOnly_findsEveryMessageInItsQueue(t *testing.T) {
	t.Parallel()
	for _, inbox := range []string{"batch", "none"} {
		c := sharedServers(t).call(short(set("workers.count=0", "inbox.strategy="+inbox)...)...)
		c.brief = true
		checkPublishOnly(t, runProfile(t, c, 0))
	}
}

func checkPublishOnly(t *testing.T, r run) {
	t.Helper()
	if m := r.Messages; m.Confirmed == 0 || m.QueuedAtEnd != m.Offered || m.Delivered != 0 || r.Checks.Named(result.CheckLoss).Status != result.CheckPass {
		t.Errorf("%+v\n%+v", m, r.Checks)
	}
	if r.ConsumersFellBehind() || r.HasFinding(result.CodeNotDrained) || r.Bottleneck != nil {
		t.Errorf("the run blames workers that it does not have:\n%s", r.stdout)
	}
	if !strings.Contains(r.stdout, "no workers") || !strings.Contains(r.stdout, "msg/s confirmed") || strings.Contains(r.stdout, "Retry storm") {
		t.Errorf("the answer is not about confirms:\n%s", r.stdout)
	}
}

func TestPublishOnly_failsIfAMessageIsGone(t *testing.T) {
	t.Parallel()
	r := runBesideAThief(t, thief{queue: "inventory.orders", acks: true}, result.ExitBroken, "workers.count=0")
	if m := r.Messages; m.Lost != 1 || m.QueuedAtEnd != m.Confirmed-1 {
		t.Errorf("%+v", m)
	}
}

// thief is another client that takes one message from a queue of a run. Unless it acks, it holds the message.
type thief struct {
	queue string
	acks  bool
}

// runBesideAThief makes a run that ends once the thief has its message.
func runBesideAThief(t *testing.T, other thief, want int, sets ...string) run {
	t.Helper()
	servers := stackServers(t, takeStack(t).env()) // its only virtual host is that of the run
	dir := filepath.Join(t.TempDir(), "out")
	p := start(t, servers.call(short(slices.Concat(set(sets...), []string{"-z", endless, "-o", dir})...)...))
	p.awaitSecond(2)

	vhosts := must.Get(servers.api(t).ListVhosts(t.Context(), rabbit.VhostPrefix))(t)
	conn := must.Get(amqp.DialConfig(servers.uri, amqp.Config{Vhost: vhosts[0]}))(t)
	channel := must.Get(conn.Channel())(t)
	must.Do(t, channel.Qos(1, 0, false))
	stolen := <-must.Get(channel.Consume(other.queue, "thief", false, false, false, false, nil))(t)
	must.Do(t, channel.Cancel("thief", false))
	defer conn.Close()
	if other.acks {
		must.Do(t, stolen.Ack(false))
	}

	p.signal(syscall.SIGINT)
	return readRun(t, p.wait(), dir, want)
}

func TestPublishOnly_isRefusedByPlanAndSearch(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"plan", "search"} {
		end := spillway(t, sharedServers(t).call(command, "steady", "--set", "workers.count=0", "--set", "thresholds=[]"))
		if end.code != result.ExitUsage || !strings.Contains(end.stderr, "workers.count is 0") {
			t.Errorf("%s: exit %d\n%s", command, end.code, end.output())
		}
	}
}

func TestPublishOnly_refusesAThresholdThatNeedsWorkers(t *testing.T) {
	t.Parallel()
	end := spillway(t, sharedServers(t).call("run", "steady", "--set", "workers.count=0"))
	if end.code != result.ExitUsage || !strings.Contains(end.stderr, "latency_seconds.sojourn.p99 is not measured without workers.count above 0") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}
