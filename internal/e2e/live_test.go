//go:build servers

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"spillway/internal/testutil/porttest"
)

// livePage matches the line with the page's URL.
var livePage = regexp.MustCompile(`(?m)^live page: (http://127\.0\.0\.1:\d+/\S+/)$`)

func TestLivePage_offInCI(t *testing.T) {
	t.Parallel()
	closedURI := "amqp://u:p@" + porttest.Closed(t) + "/" // so that the run ends soon
	end := spillway(t, call{args: []string{"run", "steady", "--ui", "-o", t.TempDir(), "--uri", closedURI}, env: append(sharedServers(t).env(), "CI=true")})
	if end.code != 6 || !strings.Contains(end.stdout, "live page: off, since $CI is set") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}
