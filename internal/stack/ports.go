package stack

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// The range that ports are drawn from. portFloor avoids manually assigned ports. portCeiling is
// Linux's default first ephemeral port, and applies only if the kernel reports no usable value (see
// ephemeralStart).
const (
	portFloor   = 20000
	portCeiling = 32768
)

// portAttempts bounds the draws for one port. Even with half of the range in use, 100 misses in a
// row are practically impossible.
const portAttempts = 100

// reservation holds loopback ports across server restarts. Each port has a socket that is bound but
// never listens. Linux refuses connections to it, lets a server with SO_REUSEADDR (all of ours set
// it) listen on the same port, and denies the port to other reservations, even while the server is
// stopped. BSD and macOS would deny the port to the server too. So there the sockets are closed at
// once, and service.firstStart chooses other ports if one has been taken.
type reservation struct {
	ports   []int
	sockets []int
}

// reservePorts reserves n different loopback ports.
func reservePorts(n int) (*reservation, error) {
	ceiling := ephemeralStart()
	r := &reservation{}
	for range n * portAttempts {
		port := portFloor + rand.IntN(ceiling-portFloor)
		socket, err := bindExclusive(port)
		if errors.Is(err, unix.EADDRINUSE) {
			continue
		}
		if err != nil {
			r.release()
			return nil, fmt.Errorf("reserve a port: %w", err)
		}
		r.ports = append(r.ports, port)
		r.sockets = append(r.sockets, socket)
		if len(r.ports) < n {
			continue
		}
		if runtime.GOOS != "linux" {
			r.release()
		}
		return r, nil
	}
	r.release()
	return nil, fmt.Errorf("cannot find %d free ports between %d and %d on 127.0.0.1", n, portFloor, ceiling)
}

// FreePort returns an unused loopback port for a program that binds it later. It is below the ephemeral
// range, so the kernel gives it to no other socket meanwhile.
func FreePort() (string, error) {
	r, err := reservePorts(1)
	if err != nil {
		return "", err
	}
	r.release() // the program may not set SO_REUSEADDR
	return strconv.Itoa(r.ports[0]), nil
}

// bindExclusive binds a socket to an unused port and only then sets SO_REUSEADDR. In this order, no
// two reservations can get the same port.
func bindExclusive(port int) (int, error) {
	socket, err := privateSocket()
	if err != nil {
		return 0, err
	}
	err = unix.Bind(socket, &unix.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}})
	if err == nil {
		err = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	if err != nil {
		return 0, errors.Join(err, unix.Close(socket))
	}
	return socket, nil
}

// privateSocket creates a TCP socket that no child inherits. The lock prevents a fork before
// close-on-exec is set.
func privateSocket() (int, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(socket)
	}
	return socket, err
}

// release frees the ports. It may be called on nil.
func (r *reservation) release() {
	if r == nil {
		return
	}
	for _, socket := range r.sockets {
		_ = unix.Close(socket) // the socket was never connected, so nothing can be lost
	}
	r.sockets = nil
}

// portTaken reports whether a loopback port has a listener. A reservation does not count.
func portTaken(port int) bool {
	var config net.ListenConfig
	l, err := config.Listen(context.Background(), "tcp4", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err == nil {
		err = l.Close()
	}
	return errors.Is(err, unix.EADDRINUSE)
}

// ephemeralStart returns the kernel's first ephemeral port, or portCeiling if that is unknown or
// leaves too few ports below it.
func ephemeralStart() int {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return portCeiling
	}
	var first, last int
	if _, err := fmt.Sscan(string(text), &first, &last); err != nil || first < portFloor+1000 {
		return portCeiling
	}
	return first
}
