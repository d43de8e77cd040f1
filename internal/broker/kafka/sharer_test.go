package kafka_test

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// TestAShareGroupGoesWithItsRunAlsoWhenAMemberHasDied would leave a group for ever, since Kafka forgets no share group by itself.
func TestAShareGroupGoesWithItsRunAlsoWhenAMemberHasDied(t *testing.T) {
	t.Parallel()
	b := openShared(t, brokertest.Options{})
	t.Cleanup(b.Close)
	site, plan := brokertest.Provision(t, b, func(s *topology.Settings) { s.Strategy = topology.Requeue })
	c := must.Get(site.Driver(0).OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: plan.Work, Tag: "test", Prefetch: 1}))(t)
	groups := func() []string {
		t.Helper()
		return must.Get(b.(*kafka.Broker).ShareGroups(t.Context(), site.Scope()))(t)
	}
	rabbittest.Eventually(t, "the consumer makes a group", func() bool {
		must.Do(t, c.Err())
		return len(groups()) == 1
	})
	c.Abort()
	<-c.Done()
	must.Do(t, site.Remove(t.Context()))
	if left := groups(); len(left) != 0 {
		t.Errorf("left is %v", left)
	}
	if c, err := site.Driver(0).OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: plan.Work, Tag: "test", Prefetch: 1}); err == nil {
		t.Errorf("a queue that is gone was consumed: %v", c.Close(t.Context()))
	}
	if made := groups(); len(made) != 0 {
		t.Errorf("who came too late has made %v", made)
	}
}

func TestALockThatAClusterDoesNotAllowIsRefused(t *testing.T) {
	t.Parallel()
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{server(t)}, Lease: time.Hour}, kafka.Topics{Share: true}))(t)
	t.Cleanup(b.Close)
	_, err := b.Provision(t.Context(), "test-"+strings.ToLower(rand.Text()), lentPlan(t, b))
	if !errors.Is(err, broker.ErrUnavailable) || !strings.Contains(err.Error(), "a lock of 1h0m0s (three times workers.heartbeat)") {
		t.Error(err)
	}
}

func lentPlan(t *testing.T, b admin.Broker) *topology.Plan {
	t.Helper()
	settings := rabbittest.Settings("4")
	settings.Strategy = topology.Requeue
	return must.Get(b.Plan("", settings))(t)
}

func TestAClusterWithoutShareGroupsIsRefused(t *testing.T) {
	t.Parallel()
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{"kafka://" + olderBroker(t)}}, kafka.Topics{Share: true}))(t)
	t.Cleanup(b.Close)
	_, err := b.Provision(t.Context(), "run", lentPlan(t, b))
	if !errors.Is(err, broker.ErrUnavailable) || !strings.Contains(err.Error(), "has no share groups") || !strings.Contains(err.Error(), "use kafka.group consumer") {
		t.Error(err)
	}
}

func TestAboutRefusesAnOldBroker(t *testing.T) {
	t.Parallel()
	b := must.Get(openAt("kafka://" + olderBroker(t)))(t)
	t.Cleanup(b.Close)
	if _, _, err := b.About(t.Context()); !errors.Is(err, broker.ErrTooOld) {
		t.Error(err)
	}
}

// olderBroker returns the address of a broker that tells where and what it is, hangs up at every other question, and has no share groups.
func olderBroker(t *testing.T) string {
	t.Helper()
	var config net.ListenConfig
	listener := must.Get(config.Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	var answering sync.WaitGroup
	answering.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			answering.Go(func() {
				for answer(conn, listener.Addr().(*net.TCPAddr)) == nil {
					continue
				}
				_ = conn.Close()
			})
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		answering.Wait()
	})
	return listener.Addr().String()
}

// answer reads a request and writes the response to it. Both begin with their length; the header has key, version and number of the request.
func answer(conn io.ReadWriter, at *net.TCPAddr) error {
	length := make([]byte, 4)
	if _, err := io.ReadFull(conn, length); err != nil {
		return err
	}
	request := make([]byte, binary.BigEndian.Uint32(length))
	if _, err := io.ReadFull(conn, request); err != nil {
		return err
	}
	const versions, metadata = 18, 3
	var response kmsg.Response
	switch key := binary.BigEndian.Uint16(request); key {
	case versions:
		all := kmsg.NewPtrApiVersionsResponse()
		all.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: versions, MaxVersion: 3}, {ApiKey: metadata, MaxVersion: 8}}
		response = all
	case metadata:
		all := kmsg.NewPtrMetadataResponse()
		all.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: at.IP.String(), Port: int32(at.Port)}}
		response = all
	default:
		return errors.ErrUnsupported
	}
	response.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
	body := response.AppendTo(request[4:8:8])
	_, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	return err
}
