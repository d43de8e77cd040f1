//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
)

var notifyingBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(suite.scratch, "notifying")
	return binary, build(suite.repository, "./internal/e2e/testdata/notifying", binary)
})

func TestDrill_judgesAllEffectsAlike(t *testing.T) {
	t.Parallel()
	const (
		table  = "id text primary key, claimed timestamptz, sent timestamptz, created bool, paid bool, shipped bool"
		listed = "service.writes.effects=[orders]"
		api    = "service.env.API={{dependency}}"
		query  = "service.done={sql: 'select id from orders where $1::timestamptz is not null', key: 'order-{{order}}'}"
		types  = "message.versions=[{body: created}, {body: paid}, {body: shipped}]"
	)
	for name, test := range map[string]struct {
		style, drill string
		settings     []string
		code         int
		want         string
	}{
		"a sound fan-out":                       {"fan-out", "dependency-outage", []string{api, "service.env.DATABASE_URL=host=127.0.0.1"}, 0, "1 of 1 drill passed pass"},
		"a lease":                               {"lease", "dependency-outage", []string{api, listed}, 5, "set drain.timeout"},
		"a lease beyond the user's limit":       {"lease", "dependency-outage", []string{api, query, "drain.timeout=20s"}, 4, "outlasted drain.timeout"},
		"the last type is dropped":              {"columns", "deadlock", []string{types, listed, "service.env.DROP=shipped"}, 4, "at least"},
		"an ack after a nack":                   {"columns", "deadlock", []string{types, listed, "service.env.ACK_AFTER_NACK=yes"}, 0, "unknown delivery tag"},
		"an upsert by whichever event is first": {"inbox", "deadlock", []string{types, listed, "service.late_events=apply"}, 0, "PASS"},
		"a check before the insert":             {"check", "duplicate-delivery", []string{listed}, 0, "fails with service.count: 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			columns := table
			if test.style == "check" {
				columns = "id text"
			}
			columns += "); create table inbox (id text primary key"
			settings := []string{"service.command=[" + must.Get(notifyingBinary())(t) + "]", "service.done={}", "load.rate=30", "service.env.STYLE=" + test.style}
			settings = append(settings, "message.properties.content_type=text/plain")
			c := declaringService(t, columns, `order-{{order}} {{pick "a" "ab" "abc"}}`, append(settings, test.settings...)...)
			for _, word := range []string{"created", "paid", "shipped"} {
				must.Do(t, os.WriteFile(filepath.Join(filepath.Dir(c.args[1]), word), []byte("order-{{order}} "+word), 0o600))
			}
			c.args = slices.Concat([]string{"drill"}, c.args[1:], []string{"--only", test.drill, "-o", t.TempDir()})
			if end := spillway(t, c); end.code != test.code || !strings.Contains(strings.Join(strings.Fields(end.stdout), " "), test.want) {
				t.Errorf("exit %d, want %d and %q\n%s", end.code, test.code, test.want, end.output())
			}
		})
	}
}
