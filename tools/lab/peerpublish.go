package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

const (
	peerSize   = "512" // message size in bytes, as in tools/lab/profiles
	peerWindow = "200" // limit of unconfirmed messages, and of unacked ones
)

var natsRate = regexp.MustCompile(`([\d,]+) msgs/sec`)

// measureNATSBench runs nats bench against a work queue, with the same headers as spillway's
// messages, since the server parses and stores them.
func measureNATSBench(ctx context.Context) (round, error) {
	return withQueues(ctx, natsBench.broker, func(namespace admin.Namespace, plan *topology.Plan) (round, error) {
		subject := namespace.Scope() + "." + strings.ReplaceAll(plan.Work, ".", "-") + "." + envelope.TypeOrderCreated
		arguments := headerFlags{"--no-context", "bench", "js", "pub", "async", subject, "--stream", namespace.Scope(),
			"--size", peerSize, "--batch", peerWindow, "--msgs", "200000", "--no-progress"}
		sampleMessage(namespace.Scope()).WriteHeaders(&arguments)
		cmd := natsBench.command(ctx, arguments...)
		cmd.Env = append(cmd.Env, "NATS_URL="+natsBench.server()) // not an argument, which would show the password to other users
		return measureRate(cmd, natsRate)
	})
}

// headerFlags collects headers as command-line arguments.
type headerFlags []string

// Text implements envelope.HeaderWriter: it appends a --header flag.
func (f *headerFlags) Text(key, value string) { *f = append(*f, "--header="+key+":"+value) }

// Integer implements envelope.HeaderWriter.
func (f *headerFlags) Integer(key string, value int64) { f.Text(key, strconv.FormatInt(value, 10)) }

// sampleMessage returns a message with the same headers as those of a run.
func sampleMessage(run string) *broker.Message {
	now := time.Now()
	id := envelope.Identity{Run: run, Seq: 100_000}.UUID(now)
	return &broker.Message{
		MessageID: id.String(), CorrelationID: id.String(), Type: envelope.TypeOrderCreated, ContentType: "application/json", Timestamp: now,
		Headers: envelope.Headers{Run: run, Seq: 100_000, ScheduledAt: now.UnixMicro(), SentAt: now.UnixMicro(), TraceParent: id.Trace().Parent(true)},
	}
}

const (
	kafkaWindow   = 1000 // limit of unconfirmed messages
	kafkaOverhead = 10   // overhead of a record in a batch, in bytes (DefaultRecord.sizeInBytes in Kafka's client)
)

// headerBytes counts the bytes of headers in Kafka's encoding.
type headerBytes int

// Text implements envelope.HeaderWriter: it adds the size of a header.
func (s *headerBytes) Text(key, value string) { *s += headerBytes(len(key) + len(value) + 2) } // the lengths take a byte each

// Integer implements envelope.HeaderWriter.
func (s *headerBytes) Integer(key string, value int64) { s.Text(key, strconv.FormatInt(value, 10)) }

// kafkaRecordSize returns the record size for kafka-producer-perf-test, in bytes. That tool sends no
// headers, so its records are made as large as spillway's body and headers together.
func kafkaRecordSize(run string) int {
	var headers headerBytes
	sampleMessage(run).WriteHeaders(&headers)
	body, _ := strconv.Atoi(peerSize)
	return body + int(headers)
}

// kafkaRate matches the steady-state rate, which excludes the JIT warm-up.
var kafkaRate = regexp.MustCompile(`steady state records sent, ([\d.]+) records/sec`)

// measureKafkaPerfTest runs kafka-producer-perf-test against the topic of a work queue.
func measureKafkaPerfTest(ctx context.Context) (round, error) {
	dir, err := os.MkdirTemp("", "spillway-lab-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "producer.properties")
	return withQueues(ctx, kafkaPerfTest.broker, func(namespace admin.Namespace, plan *topology.Plan) (round, error) {
		record := kafkaRecordSize(namespace.Scope())
		text, err := producerProperties(kafkaPerfTest.server(), record)
		if err == nil {
			err = os.WriteFile(file, []byte(text), 0o600)
		}
		if err != nil {
			return nil, err
		}
		return measureRate(kafkaPerfTest.command(ctx, "--command-config", file, "--topic", namespace.Scope()+"."+plan.Work,
			"--record-size", strconv.Itoa(record), "--throughput", "-1", "--num-records", "800000", "--warmup-records", "300000"), kafkaRate)
	})
}

var errAddress = errors.New("invalid server address") // replaces the parser's error, which would include the password

// producerProperties returns the settings for kafka-producer-perf-test. Like spillway, it then does
// not linger, and has up to kafkaWindow messages in flight.
func producerProperties(address string, record int) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", errAddress
	}
	password, _ := u.User.Password()
	window := kafkaWindow * (record + kafkaOverhead)
	return fmt.Sprintf(`bootstrap.servers=%s
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s";
acks=all
compression.type=none
linger.ms=0
batch.size=%d
buffer.memory=%d
`, u.Host, u.User.Username(), password, window/2, window), nil
}

// measureRate runs a command, and returns as "msg/s" the last number that the pattern captures in its
// output.
func measureRate(cmd *exec.Cmd, pattern *regexp.Regexp) (round, error) {
	output, err := cmd.CombinedOutput()
	found := pattern.FindAllSubmatch(output, -1)
	if err != nil || len(found) == 0 {
		return nil, fmt.Errorf("%w\n%s", errors.Join(errNoFigure, err), output)
	}
	perSecond, err := strconv.ParseFloat(strings.ReplaceAll(string(found[len(found)-1][1]), ",", ""), 64)
	return round{"msg/s": perSecond}, err
}
