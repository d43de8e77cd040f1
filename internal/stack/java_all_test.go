//go:build linux && all

package stack

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"spillway/internal/testutil/must"
)

// TestKafkaAndSQSServers is TestStack_allServers for the servers that run on Java.
func TestKafkaAndSQSServers(t *testing.T) {
	t.Parallel()
	services := []string{Kafka, SQS}
	s := start(t, Options{Services: services})
	checkListeners(t, s)
	checkProcesses(t, s)
	for _, name := range services {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			look := leave(t, s, name)
			freezeServer(t, s, name)
			for cycle := range *cycles {
				cycleOnce(t, s, name, cycle)
				look()
			}
			log, err := os.ReadFile(s.services[name].logPath())
			if err != nil || len(log) == 0 {
				t.Errorf("log of %d bytes, %v", len(log), err)
			}
			for _, secret := range secretsOf(t, s) {
				if strings.Contains(string(log), secret) {
					t.Error("a password is in the log")
				}
			}
		})
	}
}

func freezeServer(t *testing.T, s *Stack, name string) {
	t.Helper()
	must.Do(t, s.Signal(t.Context(), name, syscall.SIGSTOP))
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := probe(ctx, name, s.Addresses()); err == nil {
		t.Error("a stopped server answers")
	}
	must.Do(t, s.Signal(t.Context(), name, syscall.SIGCONT))
	eventually(t, func() bool {
		_, err := probe(t.Context(), name, s.Addresses())
		return err == nil
	})
}

// leaveRecord writes a record to a new topic, and returns a function that checks for it.
func leaveRecord(t *testing.T, s *Stack) (look func()) {
	t.Helper()
	client := joinKafka(t, s, kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(patience)) // the controller replies before the broker knows the topic
	defer client.Close()
	request := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "kept", 1, 1
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(t.Context(), client)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	must.Do(t, err)
	must.Do(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "kept", Value: []byte("42")}).FirstErr())
	return func() {
		client := joinKafka(t, s, kgo.ConsumeTopics("kept"))
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		if got := client.PollFetches(ctx).Records(); len(got) != 1 || string(got[0].Value) != "42" {
			t.Errorf("the topic has %v, want its record", got)
		}
	}
}

// joinKafka returns a connected client.
func joinKafka(t *testing.T, s *Stack, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	k := s.services[Kafka].server.(*kafka)
	client := must.Get(kgo.NewClient(append(options, kgo.SeedBrokers(fmt.Sprintf("127.0.0.1:%d", k.ports[kafkaClients])), kgo.SASL(plain.Auth{User: userName, Pass: k.password}.AsMechanism()))...))(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		t.Fatal(err)
	}
	return client
}
