package child

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

func TestListens(t *testing.T) { //nolint:paralleltest // the sockets are the process's
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		if listens(os.Getpid()) {
			t.Fatal("it listens without a socket")
		}
		listener := must.Get(new(net.ListenConfig).Listen(t.Context(), network, address))(t)
		if !listens(os.Getpid()) {
			t.Errorf("its %s socket is not seen", network)
		}
		must.Do(t, listener.Close())
	}
}
