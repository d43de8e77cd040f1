//go:build all

package tap

import (
	"net"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func TestReadReturnsTheArrivalTime(t *testing.T) {
	t.Parallel()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	client := must.Get(net.Dial("tcp", listener.Addr().String()))(t)
	defer client.Close()
	server := must.Get(listener.Accept())(t)
	defer server.Close()
	r := must.Get(newTimestampReader(server))(t)
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); { // Linux turns timestamps on asynchronously
		before := time.Now().Truncate(time.Microsecond)
		must.Get(client.Write([]byte{1}))(t)
		written := time.Now()
		_, at, err := r.read(make([]byte, 1))
		must.Do(t, err)
		if !at.Before(before) && at.Before(written) {
			return
		}
	}
	t.Error("no read had the time of its write")
}
