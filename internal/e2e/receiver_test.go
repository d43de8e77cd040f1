//go:build servers

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

const receiverFlag = "--web.enable-remote-write-receiver"

var listeningOn = regexp.MustCompile(`Listening on.*address=(127\.0\.0\.1:\d+)`)

func prometheusProgram(t *testing.T) string {
	t.Helper()
	return must.Get(stack.Program(suite.servers.Source, suite.servers.Root, stack.Prometheus))(t)
}

// startReceiver starts a Prometheus that scrapes nothing.
func startReceiver(t *testing.T, config, data string, flags ...string) prometheus {
	t.Helper()
	file := filepath.Join(t.TempDir(), "prometheus.yml")
	must.Do(t, os.WriteFile(file, []byte(config), 0o644))
	p := start(t, call{binary: prometheusProgram(t), args: append(flags,
		"--config.file="+file, "--storage.tsdb.path="+data, "--storage.tsdb.retention.time=100y", "--web.listen-address=127.0.0.1:0")})
	p.await(listeningOn)
	address := "http://" + listeningOn.FindStringSubmatch(p.err.String())[1]
	eventually(t, "Prometheus to be ready", func() bool {
		response, err := http.Get(address + "/-/ready")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	return prometheus{address}
}

func wantExit(t *testing.T, end exitResult, code int, text string) {
	t.Helper()
	if end.code != code || !strings.Contains(end.output(), text) {
		t.Errorf("exit %d, want %d and %q in\n%s", end.code, code, text, end.output())
	}
}
