package rabbit_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// TestManagement_survivesClosedIdleConnection covers a race that a real server cannot reproduce on
// demand: the connection closes just after a second request is sent on it.
func TestManagement_survivesClosedIdleConnection(t *testing.T) {
	t.Parallel()
	type connection struct{}
	asked, mu := map[net.Conn]int{}, sync.Mutex{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, _ := r.Context().Value(connection{}).(net.Conn)
		mu.Lock()
		asked[c]++
		again := asked[c] > 1
		mu.Unlock()
		if again {
			_ = c.Close()
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connection{}, c)
	}
	server.Start()
	defer server.Close()
	m := must.Get(rabbit.NewManagement(rabbit.ManagementConfig{URL: server.URL}))(t)
	defer m.Close()
	for range 4 {
		if err := m.DeleteVhost(t.Context(), "x"); err != nil {
			t.Error(err)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if len(asked) != 4 {
		t.Errorf("%d connections were used, want one for each request that was answered", len(asked))
	}
}
