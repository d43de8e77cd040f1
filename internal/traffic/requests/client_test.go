package requests

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/orders"
)

func send(t *testing.T, c *client, url, body string, headers ...broker.Header) response {
	t.Helper()
	return c.do(t.Context(), &broker.Message{RoutingKey: url, Body: []byte(body), Extras: &broker.Own{Headers: headers}})
}

func serve(t *testing.T, method string, timeout time.Duration, h http.HandlerFunc) (*client, *httptest.Server) {
	t.Helper()
	server, c := httptest.NewServer(h), newClient(&profile.Request{Method: method, Timeout: timeout}, profile.Login{})
	t.Cleanup(func() { c.transport.CloseIdleConnections(); server.Close() })
	return c, server
}

func TestClient_redirects(t *testing.T) {
	t.Parallel()
	c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, r.Header.Get("To"), http.StatusFound)
	})
	to := func(location string) orders.Redirect {
		return send(t, c, server.URL, "", broker.Header{Key: "To", Value: location}).redirect
	}
	for _, row := range []struct {
		a, b                    string
		sameTarget, samePattern bool
	}{
		{"http://127.0.0.1:1/thanks", "/thanks", true, true},
		{"/orders/7/", "/orders/a-1f/", false, true},
		{"/thanks?order=7", "/thanks?order=12", false, true},
		{"/orders/7", "/orders/new", false, false},
		{"/cart?done=1", "/cart?error=1", false, false},
	} {
		if a, b := to(row.a), to(row.b); (a.Target == b.Target) != row.sameTarget || (a.Pattern == b.Pattern) != row.samePattern {
			t.Errorf("%+v: got %v and %v", row, a, b)
		}
	}
}

func TestClient_classes(t *testing.T) {
	t.Parallel()
	var calls atomic.Int64
	c, server := serve(t, "POST", time.Minute, func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		w.Header().Set("Location", "/201")
		w.WriteHeader(must.Get(strconv.Atoi(r.URL.Path[1:]))(t))
	})
	want := map[string]orders.Class{"201": orders.Accepted, "302": orders.Unknown, "404": orders.Rejected, "503": orders.Unknown}
	for status, class := range want {
		if got := send(t, c, server.URL+"/"+status, "{}"); got.class != class || got.status != status {
			t.Errorf("%s is %+v, want %v", status, got, class)
		}
	}
	if calls.Load() != int64(len(want)) {
		t.Errorf("the server got %d requests: a redirect was followed", calls.Load())
	}
	c.transport.CloseIdleConnections()
	if got := send(t, c, "http://127.0.0.1:0/", "{}"); got.class != orders.Unsent || got.status != statusRefused {
		t.Errorf("a closed port gives %+v", got)
	}
}

// net/http repeats some requests whose reused connection breaks.
func TestClient_repeatsNothing(t *testing.T) {
	t.Parallel()
	key := broker.Header{Key: "Idempotency-Key", Value: "1"}
	for _, row := range []struct{ method, body string }{{"POST", "{}"}, {"POST", ""}, {"PUT", ""}, {"GET", ""}} {
		var calls atomic.Int64
		c, server := serve(t, row.method, time.Minute, func(_ http.ResponseWriter, r *http.Request) {
			if calls.Add(1); r.URL.Path == "/crash" || r.Header.Get(key.Key) != "1" {
				panic(http.ErrAbortHandler)
			}
		})
		// On a busy machine, net/http may discard a connection (maxWriteWaitBeforeConnReuse).
		reused := false
		for attempt := 0; attempt < 100 && !reused; attempt++ {
			calls.Store(0)
			first, second := send(t, c, server.URL, row.body, key), send(t, c, server.URL+"/crash", row.body, key)
			if first.class != orders.Accepted || second.class != orders.Unknown || second.status != statusBroken || calls.Load() != 2 {
				t.Fatalf("%+v: %+v and %+v after %d calls", row, first, second, calls.Load())
			}
			reused = second.onReuse
		}
		if !reused {
			t.Errorf("%+v: no request broke on a reused connection", row)
		}
	}
}

func TestClient_obeysConnectionClose(t *testing.T) {
	t.Parallel()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	var accepted atomic.Int64
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			accepted.Add(1)
			serving.Go(func() { // it ignores the header, unlike net/http
				defer conn.Close()
				for in := bufio.NewReader(conn); ; _, _ = io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n") {
					if _, err := http.ReadRequest(in); err != nil {
						return
					}
				}
			})
		}
	})
	c := newClient(&profile.Request{Method: "POST", Timeout: time.Minute}, profile.Login{})
	for range 3 {
		send(t, c, "http://"+listener.Addr().String(), "", broker.Header{Key: "connection", Value: "Close"})
	}
	c.transport.CloseIdleConnections()
	must.Do(t, listener.Close())
	if serving.Wait(); accepted.Load() != 3 {
		t.Errorf("3 requests used %d connections", accepted.Load())
	}
}

func TestClient_endlessAndSilentResponses(t *testing.T) {
	t.Parallel()
	c, server := serve(t, "POST", time.Hour, func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 1<<16))
		}
	})
	if got := send(t, c, server.URL, "{}"); got.class != orders.Accepted {
		t.Errorf("an endless body gives %+v", got)
	}
	released := make(chan struct{})
	defer close(released)
	c, server = serve(t, "POST", 50*time.Millisecond, func(http.ResponseWriter, *http.Request) { <-released })
	conn := must.Get(net.Dial("tcp", server.Listener.Addr().String()))(t) // beforehand, so that only the response can time out
	defer conn.Close()
	c.transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	if got := send(t, c, server.URL, "{}"); got.status != statusTimeout || got.class != orders.Unknown {
		t.Errorf("silence gives %+v", got)
	}
}
