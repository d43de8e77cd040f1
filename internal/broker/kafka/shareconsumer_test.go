package kafka_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func sharePlan(t *testing.T, b admin.Broker) *topology.Plan {
	t.Helper()
	settings := rabbittest.Settings("4")
	settings.Strategy = topology.Requeue
	return must.Get(b.Plan("", settings))(t)
}

func TestProvision_noShareGroupSupport(t *testing.T) {
	t.Parallel()
	b := must.Get(kafka.Open(kafka.Config{URIs: []string{"kafka://" + olderBroker(t)}}, kafka.Topics{Share: true}))(t)
	t.Cleanup(b.Close)
	_, err := b.Provision(t.Context(), "run", sharePlan(t, b))
	if !errors.Is(err, broker.ErrUnavailable) || !strings.Contains(err.Error(), "has no share groups") || !strings.Contains(err.Error(), "use kafka.group consumer") {
		t.Error(err)
	}
}

func TestServerInfo_rejectsOldBroker(t *testing.T) {
	t.Parallel()
	b := must.Get(openAt("kafka://" + olderBroker(t)))(t)
	t.Cleanup(b.Close)
	if _, _, err := b.ServerInfo(t.Context()); !errors.Is(err, broker.ErrTooOld) {
		t.Error(err)
	}
}

// olderBroker returns the address of a fake broker without share groups. It serves ApiVersions and
// Metadata, and disconnects on any other request.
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
				for produceResult(conn, listener.Addr().(*net.TCPAddr)) == nil {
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

// respond reads one request and writes its response. Both have a length prefix; the request header
// has the API key, version and correlation id.
func produceResult(conn io.ReadWriter, at *net.TCPAddr) error {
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
