package userservice

import (
	"errors"
	"net"
	"net/url"
	"syscall"
	"testing"

	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/testutil/must"
)

func TestProxyDatabase_canRefuseInFrontOfFaultProxy(t *testing.T) {
	t.Parallel()
	const direct = "127.0.0.1:0"
	for kind, want := range map[string]int{profile.FaultPostgresStop: 1, profile.FaultPostgresFreeze: 0} {
		u := &proxies{Env: &sut.Env{Profile: &profile.Profile{Faults: []profile.Fault{{Kind: kind}}}, DatabaseLink: fault.NewLink()}}
		t.Cleanup(u.DatabaseLink.Close)
		t.Cleanup(u.closeForwarders)
		u.database = server{service: stack.PostgreSQL, address: direct}
		s := &process.Servers{Postgres: url.URL{Host: direct}}
		must.Do(t, u.proxyDatabase(s))
		if len(u.fronts) != want {
			t.Fatalf("%s: %d fronts, want %d", kind, len(u.fronts), want)
		}
		for _, front := range u.fronts {
			must.Do(t, front.Proxy.Refuse())
			if _, err := net.Dial("tcp", s.Postgres.Host); !errors.Is(err, syscall.ECONNREFUSED) || front.Address != direct {
				t.Errorf("dial: %v, want a refusal in front of %s", err, front.Address)
			}
		}
	}
}
