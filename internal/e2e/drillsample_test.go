//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestDrill_mendsTemplateFromSample has a service that acks an order of the wrong width, and stores nothing of it.
func TestDrill_mendsTemplateFromSample(t *testing.T) {
	t.Parallel()
	c := declaringService(t, "id text", `[["EGAD{{seq}}", 1], {}, {}]`, "service.done={}",
		`service.env.INSERT=insert into orders select $1::text where length($1::text) = 15`)
	body := filepath.Join(filepath.Dir(c.args[1]), "body")
	must.Do(t, os.WriteFile(body+".sample", []byte(`[["EGAD74900000101", 1], {}, {}]`), 0o600))
	c.args[0] = "drill"
	c.args = append(c.args, "--quiet", "--only", "steady-load,duplicate-delivery", "-o", t.TempDir())
	end := spillway(t, c)
	first, _, _ := strings.Cut(end.stdout, "\n")
	_, command, _ := strings.Cut(end.stdout, "run: cp ")
	if end.code != 5 || !strings.HasSuffix(first, "no message took effect because of /0/0 in "+body) || command == "" {
		t.Fatalf("exit %d\n%s", end.code, end.output())
	}
	for _, want := range []string{"stored /0/0 in orders.id (text)", "duplicate delivery  not run"} {
		if !strings.Contains(end.stdout, want) {
			t.Errorf("%q is missing in\n%s", want, end.stdout)
		}
	}
	if got := string(must.Get(os.ReadFile(strings.Fields(command)[0]))(t)); got != `[["EGAD7490{{seq 7}}", 1], {}, {}]`+"\n" {
		t.Errorf("the template is %s", got)
	}
}

// TestDrill_sendsTheSampleFirst has a template that leaves a column constant. That is wrong only if the column is unique.
func TestDrill_sendsTheSampleFirst(t *testing.T) {
	t.Parallel()
	const insert = "service.env.INSERT=insert into orders (id) select $1::text"
	for name, row := range map[string]struct {
		columns, body, insert string
		code                  int
	}{
		"a wrong template":  {"id text unique", `[["order-1", {{seq}}], {}, {}]`, insert, 5},
		"a sound one":       {"id text unique", `[["order-{{seq}}", 1], {}, {}]`, insert, 0},
		"an ignored sample": {"id text", `[["order-{{seq}}x", 1], {}, {}]`, insert + " where $1::text like '%x'", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := declaringService(t, row.columns, row.body, "service.done={}", row.insert)
			must.Do(t, os.WriteFile(filepath.Join(filepath.Dir(c.args[1]), "body.sample"), []byte(`[["order-1", 1], {}, {}]`), 0o600))
			out := t.TempDir()
			c.args[0] = "drill"
			c.args = append(c.args, "--only", "steady-load", "-o", out)
			end := spillway(t, c)
			_, err := os.Stat(filepath.Join(out, "steady-load"))
			isMended := strings.Contains(end.stdout, "/0/0 as order-{{seq")
			if isWrong := row.code != 0; end.code != row.code || isMended != isWrong || (err != nil) != isWrong {
				t.Errorf("exit %d; the folder of steady-load: %v\n%s", end.code, err, end.output())
			}
		})
	}
}
