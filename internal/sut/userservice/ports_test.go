package userservice

import (
	"io"
	"net"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestForward_passesBytesOrNamesPortInUse(t *testing.T) {
	t.Parallel()
	server := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer server.Close()
	var u proxies
	defer u.closeForwarders()
	if err := u.forward(server.Addr().(*net.TCPAddr).Port, route{next: "127.0.0.1:0"}); err == nil || !strings.Contains(err.Error(), "is in use") {
		t.Errorf("a port in use: %v", err)
	}
	must.Do(t, u.forward(0, route{next: server.Addr().String()}))
	client := must.Get(net.Dial("tcp", net.JoinHostPort(proxyHost, u.forwarders[0].Port())))(t)
	defer client.Close()
	accepted := must.Get(server.Accept())(t)
	must.Get(io.WriteString(accepted, "INFO {}"))(t)
	must.Do(t, accepted.Close())
	if got := must.Get(io.ReadAll(client))(t); string(got) != "INFO {}" {
		t.Errorf("got %q", got)
	}
}
