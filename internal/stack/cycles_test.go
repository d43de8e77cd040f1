//go:build linux && all

package stack

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// cycles is the number of restarts per service. Raise it to reproduce a rare failure.
var cycles = flag.Int("cycles", 2, "stops and starts of each service under open connections")

// leave stores data in a persistent server, and returns a function that checks for it at the same
// address.
func leave(t *testing.T, s *Stack, name string) (look func()) {
	t.Helper()
	switch name {
	case PostgreSQL:
		uri := s.Addresses().Postgres
		must.Get(connect(t, uri).Exec(t.Context(), "create table kept as select 42 as v"))(t)
		return func() {
			var got int
			if err := connect(t, uri).QueryRow(t.Context(), "select v from kept").Scan(&got); err != nil || got != 42 {
				t.Errorf("the row holds %d, %v; want 42", got, err)
			}
		}
	case JetStream:
		askJetStream(t, s, "$JS.API.STREAM.CREATE.kept", `{"name":"kept","subjects":["kept"],"storage":"file"}`)
		if got, want := askJetStream(t, s, "kept", "x"), `{"stream":"kept","seq":1}`; got != want {
			t.Fatalf("publish: %s, want %s", got, want)
		}
		return func() {
			if got := askJetStream(t, s, "$JS.API.STREAM.INFO.kept", ""); !strings.Contains(got, `"messages":1,`) {
				t.Errorf("the stream has %s, want its message", got)
			}
		}
	case Kafka:
		return leaveRecord(t, s)
	default:
		return func() {}
	}
}

func askJetStream(t *testing.T, s *Stack, subject, body string) string {
	t.Helper()
	response := must.Get(joinNATS(t, s).Request(subject, []byte(body), patience))(t)
	return string(response.Data)
}

// cycleOnce stops or kills a service, alternately, while clients are connected, and restarts it. A
// server that closes first leaves sockets in TIME_WAIT and FIN_WAIT on ports that it needs again.
// Neither those, nor a reserved port's idle socket, nor a client that keeps dialling may prevent
// the restart.
func cycleOnce(t *testing.T, s *Stack, name string, cycle int) {
	t.Helper()
	closeClients := openClients(t, s, name)
	stopDialling := dialAgainAndAgain(t, clientPorts(s.services[name]))
	var err error
	started := time.Now()
	if cycle%2 == 0 {
		err = s.Stop(t.Context(), name)
	} else {
		err = s.Signal(t.Context(), name, syscall.SIGKILL)
	}
	if err != nil {
		t.Fatalf("cycle %d: end: %v", cycle, err)
	}
	ended := time.Since(started)
	if _, err := probe(t.Context(), name, s.Addresses()); err == nil {
		t.Errorf("cycle %d: it answers after its end", cycle)
	}
	left := lingering(t, s.services[name].ports.ports)
	if left == 0 && (name != SQS || cycle%2 == 1) { // ElasticMQ resets its connections on a graceful stop
		t.Errorf("cycle %d: no connection outlived the server, so nothing was tried", cycle)
	}
	if err := s.Start(t.Context(), name); err != nil {
		t.Fatalf("cycle %d, with %d connections left behind: %v", cycle, left, err)
	}
	t.Logf("cycle %d: ended in %v, back after %v, with %d connections left behind", cycle, ended, time.Since(started), left)
	stopDialling()
	closeClients()
}

// openClients keeps a few connections open to each client port of the service.
func openClients(t *testing.T, s *Stack, name string) func() {
	t.Helper()
	const each = 5
	var open []io.Closer
	a := s.Addresses()
	for range each {
		switch name {
		case RabbitMQ:
			open = append(open, joinRabbitMQ(t, s), keepAlive(t, a.Management+"/api/overview"))
		case JetStream:
			connection := joinNATS(t, s)
			open = append(open, closer(func() error { connection.Close(); return nil }))
		case Kafka:
			client := joinKafka(t, s)
			open = append(open, closer(func() error { client.Close(); return nil }))
		case SQS:
			open = append(open, keepAlive(t, strings.TrimPrefix(a.SQS, "sqs+")+"/health"))
		case PostgreSQL:
			connection := connect(t, a.Postgres)
			open = append(open, closer(func() error { return connection.Close(context.Background()) }))
		default:
			open = append(open, keepAlive(t, a.Prometheus+"/-/ready"))
		}
	}
	return func() {
		for _, c := range open {
			_ = c.Close() // its server was down
		}
	}
}

type closer func() error

func (c closer) Close() error { return c() }

// keepAlive sends one request and keeps the connection open.
func keepAlive(t *testing.T, address string) io.Closer {
	t.Helper()
	u := must.Get(url.Parse(address))(t)
	connection := must.Get(net.Dial("tcp4", u.Host))(t)
	request := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{}}
	must.Do(t, request.Write(connection))
	must.Get(connection.Read(make([]byte, 1)))(t)
	return connection
}

// dialAgainAndAgain simulates many clients that keep reconnecting. Dial errors are ignored.
func dialAgainAndAgain(t *testing.T, ports []int) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			for _, port := range ports {
				if c, err := net.DialTimeout("tcp4", fmt.Sprintf("127.0.0.1:%d", port), time.Second); err == nil {
					c.Close()
				}
			}
			time.Sleep(20 * time.Millisecond) // a connection costs the server more than the client
		}
	}()
	return func() { cancel(); <-done }
}

// clientPorts are the ports that clients use. The others are between the server and its helpers.
func clientPorts(s *service) []int {
	return s.ports.ports[:min(len(s.ports.ports), rabbitDistribution)]
}

// lingering counts the sockets on the servers' ports that the kernel still holds.
func lingering(t *testing.T, ports []int) int {
	t.Helper()
	text := must.Get(os.ReadFile("/proc/net/tcp"))(t)
	count := 0
	for line := range strings.Lines(string(text)) {
		for _, port := range ports {
			if fields := strings.Fields(line); len(fields) > 3 && strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", port)) {
				count++
			}
		}
	}
	return count
}
