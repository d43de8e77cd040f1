//go:build all

package e2e

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
)

var announcingBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(suite.scratch, "announcing")
	return binary, build(suite.repository, "./internal/e2e/testdata/announcing", binary)
})

func TestCrashAfterCommit_judgesFollowUpEvents(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		settings []string
		code     int
		want     []string
	}{
		"an outbox keeps the event": {
			[]string{"service.env.OUTBOX=yes"}, 0,
			[]string{"and the events published to shop/stored; other effects are not seen"},
		},
		"a publish after the commit loses it": {
			nil, 4,
			[]string{"1 message lacked a follow-up event on shop/stored", "write the event to an outbox", "best_effort: [shop/stored]"},
		},
		"and that of service.done.event": {
			[]string{"service.done.event={exchange: shop, routing_key: stored}"}, 4,
			[]string{"1 message was committed without the event of service.done.event", "write the event to an outbox"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := declaringService(t, "id text primary key); create table outbox (id text primary key", arrayBody,
				"service.command=["+must.Get(announcingBinary())(t)+"]", "service.done={}", "service.writes={effects: [orders]}", "load.rate=30")
			c.args[0] = "drill"
			c.args = append(c.args, set(test.settings...)...)
			c.args = append(c.args, "--only", "crash-after-commit", "-o", filepath.Join(t.TempDir(), "out"))
			c.env = takeStack(t).env()
			end := spillway(t, c)
			answer := strings.Join(strings.Fields(end.stdout), " ")
			for _, want := range test.want {
				if end.code != test.code || !strings.Contains(answer, want) {
					t.Errorf("exit %d, want %d and %q\n%s", end.code, test.code, want, end.output())
				}
			}
		})
	}
}
