package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"spillway/internal/profile"
)

// peersDir is where `make lab STUDY=peers` installs the peers. PATH is not searched, since other versions of
// them take other arguments.
const peersDir = "bin/peers"

// peer is a broker's standard benchmark tool.
type peer struct {
	name   string
	file   string // path in peersDir: the program, or the directory of its jars
	class  string // main class, for jars
	broker string // the broker's name in profiles
}

var (
	perfTest      = peer{"PerfTest", "perf-test", "com.rabbitmq.perf.PerfTest", profile.BrokerRabbitMQ}
	natsBench     = peer{"nats bench", "nats", "", profile.BrokerJetStream}
	kafkaPerfTest = peer{"kafka-producer-perf-test", "kafka", "org.apache.kafka.tools.ProducerPerformance", profile.BrokerKafka}
)

// peerBenchmarks compare spillway with the peers that only publish. Both sides have one publisher,
// which sends messages of 512 bytes.
func peerBenchmarks() []benchmark {
	publishing := func(p *peer, measure func(context.Context) (round, error), window string, bound float64) benchmark {
		return benchmark{
			name: slug(p.name), peer: p,
			sides: []side{spillwaySide("spillway", "publish", "broker="+p.broker, "load.confirm_window="+window), {p.name, measure}},
			rows: []row{{
				label: "confirmed messages/s against `" + p.name + "`", key: "spillway msg/s", baseKey: p.name + " msg/s",
				wanted: atLeast, bound: bound, digits: 3,
			}},
		}
	}
	return []benchmark{
		publishing(&natsBench, measureNATSBench, peerWindow, 0.95),
		publishing(&kafkaPerfTest, measureKafkaPerfTest, strconv.Itoa(kafkaWindow), 0.75),
	}
}

// server returns the address of the peer's broker, or "" if it is not running.
func (p *peer) server() string { return os.Getenv(addressVariable(p.broker)) }

func (p *peer) installed() bool {
	_, err := os.Stat(filepath.Join(peersDir, p.file))
	return err == nil
}

// skipReason returns why a benchmark cannot be measured, or "" if it can.
func (b *benchmark) skipReason() string {
	switch {
	case b.peer == nil:
		return ""
	case b.leftOut != "":
		return b.leftOut
	case !b.peer.installed():
		return b.peer.name + " is not installed (`make lab STUDY=peers`)"
	case b.peer.server() == "":
		return b.peer.broker + " is not in the running stack (stop it with `bin/spillway stack down`, and try again)"
	default:
		return ""
	}
}

// skippedRows returns the table rows of a benchmark that was not measured, with the reason instead of a
// result.
func (b *benchmark) skippedRows(reason string) (lines [][]string) {
	for _, r := range b.rows {
		lines = append(lines, []string{r.label, "left out: " + reason, "-", "", "0", b.name})
	}
	return lines
}

// extraServers returns the extra servers that the peers need, as `spillway stack` names them.
func extraServers(o options) (names []string) {
	wanted, _ := pick(o, benchmarks(), benchmark.String) // the command itself reports an unknown name
	for _, b := range wanted {
		if b.peer != nil && b.peer.broker != profile.BrokerRabbitMQ && b.peer.installed() {
			names = append(names, b.peer.broker)
		}
	}
	return names
}

// command returns the peer's command, with a minimal environment: other variables could change its
// settings or number format.
func (p *peer) command(ctx context.Context, arguments ...string) *exec.Cmd {
	program := filepath.Join(peersDir, p.file)
	if p.class != "" {
		program, arguments = "java", append([]string{"-cp", filepath.Join(program, "*"), p.class}, arguments...)
	}
	cmd := exec.CommandContext(ctx, program, arguments...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")}
	return cmd
}
