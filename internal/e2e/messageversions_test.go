//go:build all

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestDrill_judgesEachTypeOfMessage has a service that stores an event only after the earlier ones of its order.
// It recognises the duplicates of some types.
func TestDrill_judgesEachTypeOfMessage(t *testing.T) {
	t.Parallel()
	const insert = `service.env.INSERT=insert into orders select e[1], e[2], e[3] from string_to_array($1::text, '/') e
		where (select count(distinct status) from orders where id = e[1]) >= array_position(array['created', 'paid', 'shipped'], e[2]) - 1
		and not exists (select from orders where message = e[3] and status in (%s))`
	for name, want := range map[string]struct {
		recognised string
		code       int
		text       string
	}{
		"all types":    {"'created', 'paid', 'shipped'", 0, "PASS"},
		"not payments": {"'created', 'shipped'", 4, "took effect more than once"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := declaringService(t, "id text, status text, message text", arrayBody, fmt.Sprintf(insert, want.recognised),
				"service.done={}", "service.writes.effects=[orders]", "message.versions=[{body: created}, {body: paid}, {body: shipped}]")
			for _, status := range []string{"created", "paid", "shipped"} {
				body := `[["order-{{order}}/` + status + `/{{id}}", 1], {}, {}]`
				must.Do(t, os.WriteFile(filepath.Join(filepath.Dir(c.args[1]), status), []byte(body), 0o600))
			}
			c.args = slices.Concat([]string{"drill"}, c.args[1:], []string{"--quiet", "--only", "steady-load,duplicate-delivery", "-o", t.TempDir()})
			if end := spillway(t, c); end.code != want.code || !strings.Contains(end.stdout, want.text) {
				t.Errorf("exit %d, want %d and %q\n%s", end.code, want.code, want.text, end.output())
			}
		})
	}
}
