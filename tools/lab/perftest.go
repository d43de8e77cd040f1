package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/result"
)

// perfTestBenchmarks compare CPU time with RabbitMQ's PerfTest: at fixed rates, as users run
// spillway, and then in a closed loop. Both sides are measured over ten seconds of load, after a
// warm-up.
func perfTestBenchmarks() (all []benchmark) {
	const ours, theirs = "spillway load us/msg", "PerfTest us/msg"
	length := []string{"load.warmup=" + strconv.Itoa(warmupSeconds) + "s", "load.duration=10s"}
	for _, at := range []struct {
		rate  int
		bound float64
	}{{1000, 0.62}, {3000, 1.05}, {10_000, 1.05}} {
		rate := strconv.Itoa(at.rate)
		scheduled := append([]string{"load.rate=" + rate}, length...)
		all = append(all, benchmark{
			name: "perftest-" + rate, peer: &perfTest,
			sides: []side{atRate(spillwaySide("spillway", "paced", scheduled...), at.rate), atRate(perfTestSide(perfTestWarmup(at.rate), "--rate", rate), at.rate)},
			rows:  []row{{label: "CPU per message against PerfTest, at " + perSecond(at.rate), key: ours, baseKey: theirs, wanted: atMost, bound: at.bound, digits: 3}},
		})
	}
	fastest := &all[len(all)-1]
	fastest.rows = append(fastest.rows, row{
		label: "peak memory of spillway's process, at 10,000/s", key: "spillway MB", summary: largest, wanted: atMost, bound: 105, noInterval: true,
	})
	all = append(all, manyQueues(ours, theirs, length), smallBodies(ours, theirs, length), manySubscribers(ours, theirs, length),
		punctuality(3000, 0.16), punctuality(10_000, 0.6))
	return append(all, benchmark{
		name: "perftest", peer: &perfTest,
		sides: []side{spillwaySide("spillway", "closed", append(length, "expect.busy_machine=true")...), perfTestSide(warmupSeconds)},
		rows: []row{
			{label: "CPU per message against PerfTest, closed loop", key: ours, baseKey: theirs, digits: 3},
			{label: "messages/s against PerfTest, closed loop", key: "spillway msg/s", baseKey: "PerfTest msg/s", digits: 3},
		},
	})
}

// manyQueues gives each of 100 queues a publisher of 10 msg/s, and a consumer.
func manyQueues(ours, theirs string, length []string) benchmark {
	const rate = 1000
	changes := append([]string{"load.rate=1000", "load.publishers=100", "topology.queues=[{name: peer, count: 100, workers: {count: 1}}]"}, length...)
	peerSide := perfTestSide(2*warmupSeconds, "--rate", "10", "--producers", "100", "--consumers", "100", "--producer-random-start-delay", "1",
		"--queue-pattern", "peer-%d", "--queue-pattern-from", "1", "--queue-pattern-to", "100")
	return benchmark{
		name: "perftest-queues", peer: &perfTest,
		sides: []side{atRate(spillwaySide("spillway", "paced", changes...), rate), atRate(peerSide, rate)},
		rows:  []row{{label: "CPU per message against PerfTest, with 100 queues at " + perSecond(rate), key: ours, baseKey: theirs, wanted: atMost, bound: 0.7, digits: 3}},
	}
}

// smallBodies sends PerfTest's default of 12 bytes, with spillway's headers on both sides.
func smallBodies(ours, theirs string, length []string) benchmark {
	const rate = 10_000
	changes := append([]string{"load.rate=10000", "load.size=12"}, length...)
	return benchmark{
		name: "perftest-small", peer: &perfTest,
		sides: []side{atRate(spillwaySide("spillway", "paced", changes...), rate), atRate(perfTestSide(perfTestWarmup(rate), "--rate", "10000", "--size", "12"), rate)},
		rows:  []row{{label: "CPU per message against PerfTest, with 12 bytes at " + perSecond(rate), key: ours, baseKey: theirs, wanted: atMost, bound: 0.9, digits: 3}},
	}
}

// manySubscribers copies each message to 100 subscribers and to the work queue. PerfTest gets as many queues with a consumer
// each, so the ratio per message is also that per delivery.
func manySubscribers(ours, theirs string, length []string) benchmark {
	const rate = 20
	changes := append([]string{"load.rate=20", "topology.subscribers=100"}, length...)
	peerSide := perfTestSide(3*warmupSeconds, "--rate", "20", "--producers", "1", "--consumers", "101", "--exchange", "peers", "--type", "fanout",
		"--queue-pattern", "peer-%d", "--queue-pattern-from", "1", "--queue-pattern-to", "101")
	return benchmark{
		name: "perftest-subscribers", peer: &perfTest,
		sides: []side{atRate(spillwaySide("spillway", "paced", changes...), rate), atRate(peerSide, rate)},
		rows:  []row{{label: "CPU per delivery against PerfTest, with 100 subscribers at " + perSecond(rate), key: ours, baseKey: theirs, wanted: atMost, bound: 0.7, digits: 3}},
	}
}

// perSecond formats a rate for a label.
func perSecond(rate int) string { return result.NumberText(float64(rate)) + "/s" }

// atRate wraps a side so that a measurement more than 5 % off the rate is repeated, and fails if it
// stays off. CPU time per message depends on the rate, so both sides must reach it.
func atRate(s side, rate int) side {
	return side{s.name, func(ctx context.Context) (round, error) {
		return untilUsable(ctx, func() (round, error) {
			figures, err := s.measure(ctx)
			if got := figures["msg/s"]; err == nil && (got < 0.95*float64(rate) || got > 1.05*float64(rate)) {
				return nil, fmt.Errorf("%w: %s reached %.0f of %d msg/s", errOffRate, s.name, got, rate)
			}
			return figures, err
		})
	}}
}

var errOffRate = fmt.Errorf("%w; use an idle or faster machine", errUnusable)

// tooFast returns why a benchmark is left out after an error, or "" if the error stands. If spillway misses
// a rate that the peer reaches, that is a regression.
func (b *benchmark) tooFast(ctx context.Context, err error) string {
	if b.peer == nil || !errors.Is(err, errOffRate) {
		return ""
	}
	if _, err := b.sides[len(b.sides)-1].measure(ctx); !errors.Is(err, errOffRate) {
		return ""
	}
	return b.peer.name + " does not reach the rate on this machine either"
}

// perfTestWarmup returns the warm-up in seconds. At a high rate, PerfTest falls behind during JIT
// compilation, and then exceeds the rate to catch up.
func perfTestWarmup(rate int) int {
	if rate >= 10_000 {
		return 3 * warmupSeconds
	}
	return warmupSeconds
}

func perfTestSide(warmup int, flags ...string) side {
	return side{perfTest.name, func(ctx context.Context) (round, error) {
		address, err := url.Parse(perfTest.server())
		if err != nil {
			return nil, errAddress
		}
		return measurePerfTest(ctx, address, warmup, flags...)
	}}
}

// measurePerfTest has PerfTest publish and consume as spillway does with profiles/closed.yaml, with
// the same properties and headers.
func measurePerfTest(ctx context.Context, address *url.URL, warmup int, flags ...string) (round, error) {
	return withQueues(ctx, perfTest.broker, func(namespace admin.Namespace, _ *topology.Plan) (round, error) {
		cmd := perfTest.command(ctx, "--message-properties", perfTestProperties(namespace.Scope()), "--quorum-queue", "--flag", "persistent", "--flag", "mandatory",
			"--confirm", peerWindow, "--qos", peerWindow, "--multi-ack-every", "100", "--metrics-format", "default", "--time", strconv.Itoa(warmup+10))
		cmd.Args = append(cmd.Args, flags...)
		if !slices.Contains(flags, "--size") {
			cmd.Args = append(cmd.Args, "--size", peerSize)
		}
		if !slices.Contains(flags, "--queue-pattern") {
			cmd.Args = append(cmd.Args, "--queue", "peer")
		}
		cmd.Env = append(cmd.Env, "URI="+address.JoinPath(namespace.Scope()).String()) // the path is the virtual host; an argument would show the password to other users
		return measurePerSecond(cmd, warmup)
	})
}

// properties collects message properties in PerfTest's format. PerfTest sends those that AMQP does
// not define as headers.
type properties []string

// Text implements envelope.HeaderWriter.
func (p *properties) Text(key, value string) { *p = append(*p, key+"="+value) }

// Integer implements envelope.HeaderWriter.
func (p *properties) Integer(key string, value int64) { p.Text(key, strconv.FormatInt(value, 10)) }

func perfTestProperties(run string) string {
	m := sampleMessage(run)
	all := properties{"messageId=" + m.MessageID, "correlationId=" + m.CorrelationID, "type=" + m.Type, "contentType=" + m.ContentType,
		"timestamp=" + m.Timestamp.Format(time.RFC3339)}
	m.Headers.Write(&all)
	return strings.Join(all, ",")
}

// measurePerSecond runs a command that reports a line each second, and returns its rate and its CPU
// time per message.
func measurePerSecond(cmd *exec.Cmd, warmup int) (round, error) {
	var status, stderr strings.Builder // separate buffers, since stdout and stderr are written concurrently
	cmd.Stderr = &stderr
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	seen := readSeconds(io.TeeReader(output, &status), func() float64 { return cpuSeconds(cmd.Process.Pid) })
	waitErr := cmd.Wait()
	figures, err := figuresOfSeconds(seen, warmup)
	if err = errors.Join(err, waitErr); err != nil {
		return nil, fmt.Errorf("%w\n%s%s", err, status.String(), stderr.String())
	}
	return figures, nil
}

// perfTestSample is what PerfTest reports for one second, with its process's CPU time so far.
type perfTestSample struct{ elapsedSeconds, confirmedRate, cpuSeconds float64 }

var perfTestSecond = regexp.MustCompile(`time ([\d.]+) s, .*confirmed: ([\d.]+) msg/s`)

func readSeconds(output io.Reader, readCPUSeconds func() float64) (all []perfTestSample) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if found := perfTestSecond.FindStringSubmatch(lines.Text()); found != nil {
			at, _ := strconv.ParseFloat(found[1], 64)
			confirmed, _ := strconv.ParseFloat(found[2], 64)
			all = append(all, perfTestSample{at, confirmed, readCPUSeconds()})
		}
	}
	return all
}

// warmupSeconds is how much of a measurement is discarded, for JVM start-up and JIT compilation.
const warmupSeconds = 5

func figuresOfSeconds(all []perfTestSample, warmup int) (round, error) {
	if len(all) < warmup+warmupSeconds {
		return nil, errNoFigure
	}
	first := all[warmup-1]
	last := all[len(all)-1]
	messages := 0.0
	for i := warmup; i < len(all); i++ {
		messages += all[i].confirmedRate * (all[i].elapsedSeconds - all[i-1].elapsedSeconds)
	}
	if messages == 0 || last.cpuSeconds <= first.cpuSeconds {
		return nil, errNoFigure
	}
	return round{"msg/s": messages / (last.elapsedSeconds - first.elapsedSeconds), "us/msg": 1e6 * (last.cpuSeconds - first.cpuSeconds) / messages}, nil
}

// cpuSeconds returns the CPU time of a process, or 0 if the system does not report it.
func cpuSeconds(pid int) float64 {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, err := process.Stat()
	if err != nil {
		return 0
	}
	return stat.CPUTime()
}
