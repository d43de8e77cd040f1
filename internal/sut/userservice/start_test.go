package userservice

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"spillway/internal/fault"
)

func TestWithPort_fillsInTheCommandOfAConsumer(t *testing.T) {
	t.Parallel()
	consumer := &setup{port: "8123"}
	if got := strings.Join(consumer.withPort([]string{"uvicorn", "--port={{port}}"}), " "); got != "uvicorn --port=8123" {
		t.Errorf("got %q", got)
	}
}

func TestHealthy_requiresDirectSuccess(t *testing.T) {
	t.Parallel()
	pages := http.NewServeMux()
	pages.HandleFunc("/health", func(http.ResponseWriter, *http.Request) {})
	pages.HandleFunc("/starting", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	pages.Handle("/locked", http.RedirectHandler("/health", http.StatusFound))
	server := httptest.NewServer(pages)
	defer server.Close()
	for page, want := range map[string]error{"/health": nil, "/starting": errNotHealthy, "/locked": errNotHealthy} {
		if err := healthy(t.Context(), server.URL+page); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", page, err, want)
		}
	}
}

func TestRedirect_keepsLocalHostName(t *testing.T) {
	t.Parallel()
	link := fault.NewLink()
	defer link.Close()
	for host, want := range map[string]string{"localhost": "localhost", "127.0.0.1": "127.0.0.1", "broker.test": "127.0.0.1"} {
		server := net.JoinHostPort(host, "1")
		moved, err := redirect(link, &server)
		got, port, splitErr := net.SplitHostPort(server)
		if err = errors.Join(err, splitErr); err != nil || got != want || port == "1" || moved != (host != want) {
			t.Errorf("%s: %s, moved %v, %v; want a port of %s", host, server, moved, err, want)
		}
	}
	direct := "broker.test:1"
	if moved, err := redirect(nil, &direct); moved || err != nil || direct != "broker.test:1" {
		t.Errorf("without a link: %s, %v, %v", direct, moved, err)
	}
}
