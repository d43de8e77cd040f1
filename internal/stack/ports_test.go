//go:build linux

package stack

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"spillway/internal/testutil/must"
)

func TestReservedPorts(t *testing.T) {
	t.Parallel()
	r := must.Get(reservePorts(20))(t)
	t.Cleanup(r.release)
	seen := map[int]bool{}
	for _, p := range r.ports {
		if seen[p] || p < portFloor || p >= ephemeralStart() {
			t.Errorf("port %d: seen before %v, want one in [%d, %d)", p, seen[p], portFloor, ephemeralStart())
		}
		seen[p] = true
	}
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(r.ports[0]))
	for round := range 2 { // simulates a server restart
		if _, err := bindExclusive(r.ports[0]); !errors.Is(err, unix.EADDRINUSE) {
			t.Errorf("round %d: a second reservation gives %v, want %v", round, err, unix.EADDRINUSE)
		}
		eventually(t, func() bool { // no server is listening, but a forked child may briefly hold a copy of the last one's socket
			connection, err := net.Dial("tcp4", address)
			if err == nil {
				connection.Close()
			}
			return errors.Is(err, syscall.ECONNREFUSED)
		})
		server, err := net.Listen("tcp4", address)
		if err != nil {
			t.Fatalf("round %d: a server on its reserved port: %v", round, err)
		}
		if !portTaken(r.ports[0]) {
			t.Errorf("round %d: the server's port counts as free", round)
		}
		server.Close()
	}
}

func TestTail_isBounded(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("early\n", 50) + strings.Repeat("x", 1000) + "\nlast\n"
	if got, want := lastLines([]byte(text), 2), strings.Repeat("x", tailWidth)+" ...\nlast"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFreePort(t *testing.T) {
	t.Parallel()
	port := must.Get(strconv.Atoi(must.Get(FreePort())(t)))(t)
	if port < portFloor || port >= ephemeralStart() {
		t.Errorf("port %d, want one in [%d, %d), which no outgoing connection takes", port, portFloor, ephemeralStart())
	}
	eventually(t, func() bool { // a forked child may briefly hold a copy of the reservation
		socket, err := bindExclusive(port)
		return err == nil && unix.Close(socket) == nil
	})
}
