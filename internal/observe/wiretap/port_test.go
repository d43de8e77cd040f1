package wiretap

import (
	"errors"
	"net"
	"runtime"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

func TestRefuse_keepsPortAndOpenConnections(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	for range 2 {
		must.Do(t, l.Refuse())
		must.Do(t, l.Refuse())
		if _, err := net.Dial("tcp", l.address()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("dial: %v, want a refusal", err)
		}
		if runtime.GOOS == "linux" {
			if _, err := net.Listen("tcp", l.address()); !errors.Is(err, syscall.EADDRINUSE) {
				t.Fatalf("another listener: %v, want the port to be in use", err)
			}
		}
		l.pass(t, script{{from: fromService, data: []byte("still open")}})
		must.Do(t, l.Resume())
		must.Do(t, l.Resume())
	}
}

func TestClose_freesARefusingPort(t *testing.T) {
	t.Parallel()
	p := listen(t, "127.0.0.1:0")
	must.Do(t, p.Refuse())
	p.Close()
	must.Do(t, p.Resume())
	must.Do(t, must.Get(net.Listen("tcp", p.address()))(t).Close())
}
