//go:build all

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// TestAPeerThatIsMissingIsNamedAndNoWin covers every prerequisite for measuring with nats bench.
func TestAPeerThatIsMissingIsNamedAndNoWin(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("SPILLWAY_TEST_JETSTREAM", "")
	all := peerBenchmarks()
	b := &all[slices.IndexFunc(all, func(b benchmark) bool { return b.name == "nats-bench" })]
	expect := func(step, missing, servers string) {
		t.Helper()
		if why := b.skipReason(); why != missing {
			t.Errorf("%s: %q, want %q", step, why, missing)
		}
		if more := strings.Join(extraServers(options{}), ","); more != servers {
			t.Errorf("%s: it takes the servers %q, want %q", step, more, servers)
		}
	}
	expect("nothing is there", "nats bench is not installed (`make lab STUDY=peers`)", "")
	if lines := b.skippedRows("gone"); len(lines) != 1 || !slices.Equal(lines[0], []string{"confirmed messages/s against `nats bench`", "left out: gone", "-", "", "0", "nats-bench"}) {
		t.Errorf("left out as %q", lines)
	}
	must.Do(t, errors.Join(os.MkdirAll(peersDir, 0o755), os.WriteFile(filepath.Join(peersDir, "nats"), nil, 0o755)))
	expect("it is installed", "jetstream is not in the running stack (stop it with `bin/spillway stack down`, and try again)", "jetstream")
	t.Setenv("SPILLWAY_TEST_JETSTREAM", "nats://127.0.0.1:4222")
	expect("its server is there", "", "jetstream")
}

func TestASideThatMissesItsRateIsNotCompared(t *testing.T) {
	t.Parallel()
	for reached, want := range map[float64]error{940: errUnusable, 960: nil, 1040: nil, 1060: errUnusable} {
		s := atRate(side{"peer", func(context.Context) (round, error) { return round{"msg/s": reached}, nil }}, 1000)
		if _, err := s.measure(t.Context()); !errors.Is(err, want) {
			t.Errorf("%v of 1000 msg/s: %v, want %v", reached, err, want)
		}
	}
}

func TestTooFast_onlyIfThePeerMissesTheRateToo(t *testing.T) {
	t.Parallel()
	for reached, leftOut := range map[float64]bool{700: true, 1000: false} {
		b := benchmark{peer: &perfTest, sides: []side{{}, atRate(side{"peer", func(context.Context) (round, error) { return round{"msg/s": reached}, nil }}, 1000)}}
		if why := b.tooFast(t.Context(), errOffRate); (why != "") != leftOut || b.tooFast(t.Context(), errUnusable) != "" {
			t.Errorf("the peer reaches %v of 1000 msg/s: %q", reached, why)
		}
	}
}

func TestAPeerHasItsOwnEnvironment(t *testing.T) {
	t.Setenv("RATE", "1") // PerfTest would parse it as --rate
	cmd := perfTest.command(t.Context(), "--time", "15")
	if want := []string{"java", "-cp", "bin/peers/perf-test/*", "com.rabbitmq.perf.PerfTest", "--time", "15"}; !slices.Equal(cmd.Args, want) {
		t.Errorf("%q, want %q", cmd.Args, want)
	}
	if len(cmd.Env) == 0 || slices.Contains(cmd.Env, "RATE=1") {
		t.Errorf("it has the environment %q", cmd.Env)
	}
}

func TestTheRateOfAPeerIsTheLastThatItWrites(t *testing.T) {
	t.Parallel()
	nats := "NATS JetStream asynchronous publish stats: 41,234 msgs/sec ~ 20 MiB/sec ~ min: 1,003.5us\n"
	kafka := "300000 records sent, 59988.0 records/sec (29.29 MB/sec), 420.1 ms avg latency, 700.0 ms max latency.\n" +
		"800000 records sent, 80321.285141 records/sec (39.22 MB/sec), 300.00 ms avg latency\n" +
		"500000 steady state records sent, 101010.101010 records/sec (49.32 MB/sec), 250.00 ms avg latency\n"
	if got, err := measureRate(exec.Command("echo", nats), natsRate); err != nil || got["msg/s"] != 41_234 {
		t.Errorf("nats bench: %v, %v", got, err)
	}
	if got, err := measureRate(exec.Command("echo", kafka), kafkaRate); err != nil || got["msg/s"] != 101_010.10101 {
		t.Errorf("kafka-producer-perf-test: %v, %v", got, err)
	}
	for what, cmd := range map[string]*exec.Cmd{
		"without a rate":         exec.Command("echo", "nats: error: no servers"),
		"with one, and an error": exec.Command("sh", "-c", "echo '1 msgs/sec'; exit 1"),
	} {
		if got, err := measureRate(cmd, natsRate); !errors.Is(err, errNoFigure) {
			t.Errorf("%s: %v, %v", what, got, err)
		}
	}
}

func TestPerfTestIsMeasuredWhenJavaHasCompiledIt(t *testing.T) {
	t.Parallel()
	output := func(seconds int) io.Reader {
		var text strings.Builder
		fmt.Fprintln(&text, "id: test-1, starting consumer #0")
		for i := range seconds {
			confirmed := 1000
			if i < warmupSeconds {
				confirmed = 10
			}
			fmt.Fprintf(&text, "id: test-1, time %d.000 s, sent: 1010 msg/s, returned: 0 msg/s, confirmed: %d msg/s, nacked: 0 msg/s, received: 990 msg/s, "+
				"min/median/75th/95th/99th consumer latency: 1/2/3/4/5 us, confirm latency: 1/2/3/4/5 us\n", i+1, confirmed)
		}
		fmt.Fprintln(&text, "id: test-1, sending rate avg: 900 msg/s")
		return strings.NewReader(text.String())
	}
	used := 0.0
	clock := func() float64 {
		used += 0.1
		return used
	}
	got, err := figuresOfSeconds(readSeconds(output(15), clock), warmupSeconds)
	for figure, x := range got {
		got[figure] = float64(int(x + 0.5))
	}
	if want := (round{"msg/s": 1000, "us/msg": 100}); err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	for what, seen := range map[string][]perfTestSample{
		"it ended early":               readSeconds(output(9), clock),
		"nobody tells processor times": readSeconds(output(15), func() float64 { return 0 }),
	} {
		if got, err := figuresOfSeconds(seen, warmupSeconds); !errors.Is(err, errNoFigure) {
			t.Errorf("%s: %v, %v", what, got, err)
		}
	}
	script := "for i in 1 2 3; do echo 'time 1.000 s, sent: 9 msg/s, confirmed: 9 msg/s'; echo gone >&2; done; exit 3"
	if got, err := measurePerSecond(exec.Command("sh", "-c", script), warmupSeconds); !errors.Is(err, errNoFigure) || strings.Count(err.Error(), "gone") != 3 || strings.Count(err.Error(), "time 1") != 3 {
		t.Errorf("it fails: %v, %v; want all that it said", got, err)
	}
	for started := time.Now(); cpuSeconds(os.Getpid()) == 0; { // reported in hundredths
		if time.Since(started) > 10*time.Second {
			t.Fatal("this process takes no processor time")
		}
	}
}

func TestKafkasOwnClientHasAsManyMessagesOpenAsSpillway(t *testing.T) {
	t.Parallel()
	text, err := producerProperties("kafka://spillway:secret@127.0.0.1:9092", 512)
	for _, line := range []string{
		"bootstrap.servers=127.0.0.1:9092\n", `required username="spillway" password="secret";`, "\nacks=all\n", "\nlinger.ms=0\n", "\nbuffer.memory=522000\n",
	} {
		if err != nil || !strings.Contains(text, line) {
			t.Errorf("%v, no %q in %s", err, line, text)
		}
	}
	if _, err := producerProperties("kafka://spillway:secret%@127.0.0.1", 512); !errors.Is(err, errAddress) || strings.Contains(err.Error(), "secret") {
		t.Errorf("%v", err)
	}
}

// TestKafkasOwnToolSendsAsMuchAsSpillway compares the size with that measured on the wire for 2,000
// batches of a run: 896 bytes per record.
func TestKafkasOwnToolSendsAsMuchAsSpillway(t *testing.T) {
	t.Parallel()
	if got := kafkaRecordSize("spillway-20261224t120000-abcd"); got < 830 || got > 896 {
		t.Errorf("a record has %d bytes", got)
	}
}
