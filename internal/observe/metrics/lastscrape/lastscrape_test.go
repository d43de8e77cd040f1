package lastscrape_test

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/metrics"
	"spillway/internal/observe/metrics/lastscrape"
	"spillway/internal/testutil/must"
)

// patience is a timeout that suffices on a busy machine.
const patience = time.Minute

func TestChild_servesUntilScraped(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	verdict := prometheus.NewGauge(prometheus.GaugeOpts{Name: "verdict", Help: "What came of it."})
	registry.MustRegister(verdict)
	server, err := metrics.Serve(t.Context(), registry, "127.0.0.1:0")
	must.Do(t, err)
	address, target := "http://"+server.Addr()+"/metrics", filepath.Join(t.TempDir(), "target.json")
	must.Do(t, os.WriteFile(target, nil, 0o600))
	scrape(t, address, "one")
	scrape(t, address, "two")
	if known := server.Scrapers(); len(known) != 2 {
		t.Errorf("known are %q, want two", known)
	}
	verdict.Set(7)
	must.Do(t, errors.Join(lastscrape.Start(server, registry, target, 2*patience), server.Close(t.Context())))
	verdict.Set(8) // after the snapshot, so not served
	if got := scrape(t, address, "one"); !strings.Contains(got, "\nverdict 7\n") {
		t.Errorf("after the end there is\n%s", got)
	}
	if _, err := os.Stat(target); err != nil {
		t.Errorf("one of two has the last values, and the target is gone: %v", err)
	}
	scrape(t, address, "two")
	awaitRemoval(t, target)
}

func TestChild_removesTargetOnTimeout(t *testing.T) {
	t.Parallel()
	registry, target := prometheus.NewRegistry(), filepath.Join(t.TempDir(), "target.json")
	server := must.Get(metrics.Serve(t.Context(), registry, "127.0.0.1:0"))(t)
	must.Do(t, os.WriteFile(target, nil, 0o600))
	must.Do(t, errors.Join(lastscrape.Start(server, registry, target, time.Millisecond), server.Close(t.Context())))
	awaitRemoval(t, target)
}

func awaitRemoval(t *testing.T, target string) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for _, err := os.Stat(target); !errors.Is(err, fs.ErrNotExist); _, err = os.Stat(target) {
		if time.Now().After(deadline) {
			t.Fatal("the target is still there")
		}
		wait(t, 10*time.Millisecond)
	}
}

func wait(t *testing.T, d time.Duration) {
	t.Helper()
	select {
	case <-time.After(d):
	case <-t.Context().Done():
	}
}

// scrape sends a request as the named Prometheus.
func scrape(t *testing.T, address, name string) string {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody))(t)
	request.Header.Set("User-Agent", name)
	request.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", "1")
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s (%v)", response.Status, err)
	}
	return string(text)
}
