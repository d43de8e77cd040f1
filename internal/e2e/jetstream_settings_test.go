//go:build servers

package e2e

import (
	"strings"
	"testing"

	"spillway/internal/testutil/tlstest"
)

func TestTLS_rejectsFlagsForPlaintextURI(t *testing.T) {
	t.Parallel()
	ca := tlstest.New(t).File
	for uri, want := range map[string]string{
		"amqp://127.0.0.1:1":     "use amqps://",
		"kafka://127.0.0.1:1":    "use kafka+tls://",
		"sqs+http://127.0.0.1:1": "use sqs+https://",
		"":                       "give your broker's address with --uri",
	} {
		args := []string{"run", "steady", "--tls-ca", ca, "--postgres", "postgres://127.0.0.1:1"}
		if uri != "" {
			args = append(args, "--uri", uri)
		}
		if end := spillway(t, call{args: args}); end.code != 2 || !strings.Contains(end.stderr, "--tls-ca") || !strings.Contains(end.stderr, want) {
			t.Errorf("%q: exit %d, want 2 and %q\n%s", uri, end.code, want, end.output())
		}
	}
}
