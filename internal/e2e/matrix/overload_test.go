//go:build all

package matrix

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
	"spillway/internal/upgrade"
)

// An overload is tools/overloaded at one row of the tables "Under overload" in docs/reference.
type overload struct {
	name, broker string
	sets         []string
	ownServers   bool

	passes       bool
	drops        string // a part of signals.drop_setting
	dropsUnknown bool
	loses        bool // other than by a drop
	givesUp      bool
	finding      string
	limit        string // the bottleneck, against which more instances do not help
}

func env(name, value string) string { return "service.env." + name + "=" + value }

var (
	maxLength = env("QUEUE_ARGS", `{"x-max-length": 30}`)
	noWork    = env("WORK", "0s")
)

var overloads = []overload{
	{name: "max-length", broker: "rabbitmq", sets: []string{maxLength}, drops: "x-max-length 30", finding: result.CodeDroppedByBroker},
	{name: "max-length-bytes", broker: "rabbitmq", sets: []string{env("QUEUE_ARGS", `{"x-max-length-bytes": 1500}`)}, drops: "x-max-length-bytes 1500"},
	{name: "message-ttl", broker: "rabbitmq", sets: []string{env("QUEUE_ARGS", `{"x-message-ttl": 1000}`)}, drops: "x-message-ttl 1000"},
	{name: "sheds-by-design", broker: "rabbitmq", sets: []string{maxLength, "expect.lost=240"}, drops: "x-max-length 30", passes: true},
	{name: "overflow-kept", broker: "rabbitmq", sets: []string{maxLength, env("DEAD_LETTER", "yes"), "thresholds=[messages.parked<=240]"}, drops: "x-max-length 30", passes: true},
	{name: "drops-unseen", broker: "rabbitmq", sets: []string{maxLength, "service.observe=outside"}, drops: "x-max-length 30", dropsUnknown: true, passes: true},
	{name: "reject-publish", broker: "rabbitmq", sets: []string{env("QUEUE_ARGS", `{"x-max-length": 30, "x-overflow": "reject-publish"}`)}, passes: true},
	{name: "overflow-ignored", broker: "rabbitmq", drops: "x-max-length 30", finding: result.CodeSettingIgnored,
		sets: []string{env("QUEUE_ARGS", `{"x-queue-type": "quorum", "x-max-length": 30, "x-overflow": "reject-publish-dlx"}`)}},
	{name: "ignores-some", broker: "rabbitmq", sets: []string{env("QUEUE_ARGS", `{"x-max-length": 200}`), env("IGNORE", "yes"), noWork}, passes: true},
	{name: "delivery-limit", broker: "rabbitmq", loses: true, finding: result.CodeCrashLoop,
		sets: []string{env("QUEUE_ARGS", `{"x-queue-type": "quorum", "x-delivery-limit": 2}`), env("CRASH", "yes"), noWork}},
	{name: "consumer-timeout", broker: "rabbitmq", passes: true, finding: result.CodeConsumerTimeout,
		sets: []string{env("QUEUE_ARGS", `{"x-queue-type": "quorum", "x-consumer-timeout": 2000}`), env("STALL", "4s"), env("STALL_ONCE", "yes"), noWork}},
	{name: "heartbeats", broker: "rabbitmq", sets: []string{env("HEARTBEAT", "2s"), env("STALL", "8s"), noWork, "drain.timeout=10s"}, finding: result.CodeMissedHeartbeats},
	{name: "alarm", broker: "rabbitmq", ownServers: true, passes: true, finding: result.CodeConsumerBlocked,
		sets: []string{env("FORWARD", "yes"), "load.backlog=60", "faults=[{kind: broker.memory-alarm, from: 2s, for: 4s}]"}},
	{name: "single-active", broker: "rabbitmq", passes: true, limit: result.BottleneckSingleActive,
		sets: []string{env("QUEUE_ARGS", `{"x-single-active-consumer": true}`), "service.count=3"}},
	{name: "basic-get", broker: "rabbitmq", sets: []string{env("POLL", "yes"), noWork, "network.broker_delay=55ms"}, passes: true, limit: result.BottleneckPolling},

	{name: "max-deliver", broker: "jetstream", givesUp: true, finding: result.CodeGivenUp,
		sets: []string{env("CONSUMER_CONFIG", `{"max_deliver": 3}`), env("FAIL", "always"), noWork, "drain.timeout=10s"}},
	{name: "max-ack-pending", broker: "jetstream", passes: true, limit: result.BottleneckMaxUnacked,
		sets: []string{env("CONSUMER_CONFIG", `{"max_ack_pending": 3}`), env("FAIL", "once"), env("DELAY", "2s"), noWork}},
	{name: "max-msgs", broker: "jetstream", ownServers: true, sets: []string{env("STREAM_CONFIG", `{"max_msgs": 30, "discard": "old"}`)}, drops: "MaxMsgs 30"},
	{name: "max-bytes", broker: "jetstream", ownServers: true, sets: []string{env("STREAM_CONFIG", `{"max_bytes": 8000, "discard": "old"}`)}, drops: "MaxBytes 8000"},
	{name: "max-age", broker: "jetstream", ownServers: true, sets: []string{env("STREAM_CONFIG", `{"max_age": 1000000000, "duplicate_window": 0}`)}, drops: "MaxAge 1s"},
	{name: "discard-new", broker: "jetstream", sets: []string{env("STREAM_CONFIG", `{"max_msgs": 30, "discard": "new"}`)}, passes: true},
	{name: "drops-uncounted", broker: "jetstream", sets: []string{env("STREAM_CONFIG", `{"max_msgs": 30, "discard": "old"}`)}, drops: "MaxMsgs 30", dropsUnknown: true, passes: true},

	{name: "partitions", broker: "kafka", sets: []string{"kafka.partitions=1", "service.count=3"}, passes: true, limit: result.BottleneckPartitions},
	{name: "one-key", broker: "kafka", sets: []string{"message.key=tenant", "service.count=3"}, passes: true, limit: result.BottleneckMessageKeys},
	{name: "retention", broker: "kafka", sets: []string{env("TRUNCATE", "yes"), env("STALL", "3s")}, drops: "retention", dropsUnknown: true, passes: true},

	{name: "one-group", broker: "sqs", sets: []string{"service.queue=orders.fifo", "service.count=3"}, passes: true, limit: result.BottleneckMessageKeys},
	{name: "redrive-policy", broker: "sqs", passes: true,
		sets: []string{"sqs.redrive_policy=true", "topology.delivery_limit=2", "service.parking=dead", "thresholds=[messages.parked<=24]", env("FAIL", "always"), noWork}},
}

func TestOverload_theBrokersDoingIsNamed(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	service := programtest.Build(t, "spillway/tools/overloaded")
	var running errgroup.Group
	running.SetLimit(3)
	for i, o := range overloads {
		const sampleEvery = 7
		if *whole || (uint64(i)+programtest.Seed(t))%sampleEvery == 0 {
			running.Go(func() error {
				t.Run(o.broker+"/"+o.name, func(t *testing.T) { b.overload(t, &o, service) })
				return nil
			})
		}
	}
	must.Do(t, running.Wait())
}

func (b *bench) overload(t *testing.T, o *overload, service string) {
	t.Helper()
	dir := t.TempDir()
	record := filepath.Join(dir, "record")
	args := []string{"run", "../../../tools/overloaded/" + o.broker + ".yaml", "-o", filepath.Join(dir, "out")}
	for _, set := range append([]string{"service.command=[" + service + "]", env("RECORD", record)}, o.sets...) {
		args = append(args, "--set", set)
	}
	ctx, cancel := context.WithTimeout(t.Context(), cellTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.spillway, args...)
	cmd.Env = append(os.Environ(), "SPILLWAY_URI="+b.servers[o.broker], "SPILLWAY_POSTGRES="+b.servers["postgres"])
	if o.broker == "rabbitmq" {
		cmd.Env = append(cmd.Env, "SPILLWAY_MANAGEMENT="+os.Getenv("SPILLWAY_TEST_MANAGEMENT"))
	}
	if o.ownServers {
		useOwnServers(t, cmd)
	}
	output, _ := cmd.CombinedOutput() // the verdict is in the result
	r, err := upgrade.ReadResult(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	t.Log(string(output))
	if r.Verdict == result.Invalid && describe.Noise(r) != "" {
		t.Skip("the machine is too busy for a verdict")
	}
	delivered, handled := distinct(t, record, "delivered"), distinct(t, record, "handled")
	o.checkAccount(t, r, delivered, handled)
	o.checkAnswer(t, r)
}

// useOwnServers hides the running stack from a command, so that it starts servers that belong to its service.
func useOwnServers(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	servers := must.Get(stack.Pick(t.Context(), stack.Options{Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	if servers.Root != "" {
		cmd.Args = append(cmd.Args, "--root", servers.Root)
	}
	cache := must.Get(os.MkdirTemp("", "spw-"))(t) // t.TempDir is too long for the path of a socket
	t.Cleanup(func() { os.RemoveAll(cache) })
	must.Do(t, os.Chmod(cache, 0o755)) // the servers of root run as nobody
	cmd.Env = append(os.Environ(), "XDG_CACHE_HOME="+cache)
}

// distinct counts the messages for which a record has a step.
func distinct(t *testing.T, record, step string) int64 {
	t.Helper()
	seen := map[string]bool{}
	for line := range strings.Lines(string(must.Get(os.ReadFile(record))(t))) {
		if strings.HasPrefix(line, step+" ") {
			seen[line] = true
		}
	}
	return int64(len(seen))
}

// checkAccount compares the account with the service's record.
func (o *overload) checkAccount(t *testing.T, r *result.Result, delivered, handled int64) {
	t.Helper()
	m := &r.Messages
	var dropped, givenUp int64
	if o.drops != "" && !o.dropsUnknown {
		dropped = m.Confirmed - delivered
	}
	if o.givesUp {
		givenUp = m.Confirmed - handled
	}
	if got := r.DroppedByBroker(); got != dropped || (o.dropsUnknown && m.Dropped != nil) {
		t.Errorf("%d messages count as dropped, and %d were", got, dropped)
	}
	if got := result.OrZero(m.GivenUp); got != givenUp || (o.givesUp && m.QueuedAtEnd > 0) {
		t.Errorf("%d messages count as given up and %d as queued, and %d were given up", got, m.QueuedAtEnd, givenUp)
	}
	if other := m.Lost - result.OrZero(m.Dropped); (other > 0) != o.loses || m.Lost > m.Confirmed-handled {
		t.Errorf("%d messages count as lost, and %d of %d were handled", m.Lost, handled, m.Confirmed)
	}
	const capacity = 1 / 0.055 // see the profiles
	if rate := result.OrZero(r.Handled()); o.drops != "" && rate > 1.05*capacity {
		t.Errorf("the throughput is %.1f msg/s, and the service cannot handle more than %.1f", rate, capacity)
	}
}

func (o *overload) checkAnswer(t *testing.T, r *result.Result) {
	t.Helper()
	if passed := r.Verdict == result.Pass; passed != o.passes {
		t.Errorf("the verdict is %s", r.Verdict)
	}
	if got := r.Signals.DropSetting; !strings.Contains(got, o.drops) || (o.drops == "" && got != "") {
		t.Errorf("the setting that drops is %q, want %q", got, o.drops)
	}
	if o.finding != "" && !r.HasFinding(o.finding) {
		t.Errorf("no finding %s", o.finding)
	}
	if o.finding != result.CodeCrashLoop && o.finding != result.CodeConsumerTimeout && r.HasFinding(result.CodeCrashLoop) {
		t.Error("a message is called poison")
	}
	limit := r.Bottleneck
	if o.limit != "" && limit.Name != o.limit && !slices.Contains(limit.Candidates, o.limit) {
		t.Errorf("the limit is %s, want %s", limit, o.limit)
	}
	addsOnlyInstances := len(limit.Set) == 1 && strings.HasPrefix(limit.Set[0], "service.count=")
	if cause := cmp.Or(o.limit, o.finding); addsOnlyInstances && o.drops == "" && cause != "" {
		t.Errorf("%v does not help against %s", limit.Set, cause)
	}
}
