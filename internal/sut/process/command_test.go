package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/testutil/must"
)

func idOf(run string, seq int64) string {
	return envelope.Identity{Run: run, Seq: seq}.MessageID(time.Now())
}

func shellCommand(t *testing.T, key, script string) *Command {
	t.Helper()
	return &Command{
		Run: "run", Key: key, Args: []string{"sh", "-c", script}, Timeout: 5 * time.Minute,
		Service: &Config{Dir: filepath.Join(t.TempDir(), "a run's logs"), Count: 2, Env: []string{"PATH=" + os.Getenv("PATH"), "KEY=order-0"}},
	}
}

func TestCommand_checkSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ key, script, want string }{
		{"", "echo " + idOf("earlier", 1) + "; echo NULL", ""},
		{"order-{{run}}-{{seq}}", "echo order-123456789-0", ""},
		{"", "grep x /dev/null", ""},
		{"order-{{seq}}", "echo $KEY", `prints the key "order-0" before the first message was sent, since its store outlives a run; put {{run}}`},
		{"", "echo '(empty array)'", `printed "(empty array)", which is not a message id; print one`},
		{"", "echo 'no table' >&2; exit 1", `failed with exit status 1 and the output "no table"; it must`},
		{"", "cat /dev/zero", "printed more than 64 MiB"},
		{"", "sleep 999", "did not finish within 10ms"},
	} {
		c := shellCommand(t, row.key, row.script)
		if strings.HasPrefix(row.script, "sleep") {
			c.Timeout = 10 * time.Millisecond
		}
		if err := c.Check(t.Context()); (err == nil) != (row.want == "") || (err != nil && !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: %v, want %q", row.script, err, row.want)
		}
	}
}

func TestCommand_countsTheLinesOfTheRunInTheLogs(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"cat", "{{log}}"}, {"sh", "-c", "cat {{ log }}"}} {
		c := shellCommand(t, "", "")
		c.Args, c.Span = args, func() int64 { return 3 }
		must.Do(t, os.Mkdir(c.Service.Dir, 0o700))
		first := filepath.Join(c.Service.Dir, "service-1.log")
		must.Do(t, os.WriteFile(filepath.Join(c.Service.Dir, "service-2.log"), []byte(idOf("run", 1)), 0o600))
		poll := func(lines ...string) int {
			must.Do(t, os.WriteFile(first, []byte(strings.Join(lines, "\r\n")+"\n"), 0o600))
			return len(must.Get(c.Poll(t.Context(), false))(t))
		}
		lines := []string{`"` + strings.ToUpper(idOf("run", 0)) + `"`, idOf("run", 1), idOf("earlier", 2), idOf("run", 3)}
		if poll(lines...) != 2 || poll(lines...) != 0 || c.Count(0).Effects != 1 || c.Count(1).Repeats != 1 || c.Count(2).Effects != 0 || c.Doubt().Message() != "" {
			t.Errorf("%v: counts %+v %+v %+v, doubt %q", args, c.Count(0), c.Count(1), c.Count(2), c.Doubt().Message())
		}
		if poll(append(lines, "Error")...); !strings.Contains(c.Doubt().Message(), `printed "Error"`) {
			t.Errorf("with other text: %q", c.Doubt().Message())
		}
		if poll(lines[1:]...); !strings.Contains(c.Doubt().Message(), "no longer prints an effect of message 0") {
			t.Errorf("without an id: %q", c.Doubt().Message())
		}
		must.Do(t, os.Truncate(first, maxLog))
		if _, err := c.Poll(t.Context(), true); err == nil || !strings.Contains(err.Error(), "limit of 32 MiB") {
			t.Errorf("with a full log: %v", err)
		}
	}
}

func TestCommand_countsUUIDsOfMessages(t *testing.T) {
	t.Parallel()
	uuidOf := func(run string) string {
		return envelope.Identity{Run: run}.UUID(time.Time{}).Derived("a").AsVersion4().String()
	}
	c := shellCommand(t, "", "echo "+uuidOf("run")+"; echo "+uuidOf("earlier"))
	c.Span = func() int64 { return 3 }
	names := attribution.NewNames("run", nil, c.Span, nil)
	c.Find = names.Find
	names.Learn(2, `{"order": "`+uuidOf("run")+`"}`)
	if rows := must.Get(c.Poll(t.Context(), false))(t); len(rows) != 1 || rows[0].Seq != 2 || c.Doubt().Message() != "" {
		t.Errorf("rows %+v, doubt %q; want message 2", rows, c.Doubt().Message())
	}
}
