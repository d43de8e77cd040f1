package draft

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
)

func TestDraft_listsUnassignedQueues(t *testing.T) {
	t.Parallel()
	const export = `{"queues": [{"name": "default", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "default.XQ"}},
		{"name": "default.DQ"}, {"name": "default.XQ"}, {"name": "line\nbreak"}]}`
	for name, want := range map[string]string{
		"":         "# Queues without a role: \"default.DQ\", \"line\\nbreak\".\n",
		"dramatiq": "# Queues without a role: \"line\\nbreak\".\n",
	} {
		d := New(Options{Framework: must.Get(FrameworkOf(name))(t), Queue: "default"})
		must.Do(t, d.usePlan(must.Get(topology.FromDefinitions([]byte(export), topology.Path{Work: "default"}))(t)))
		text := string(must.Get(d.renderFiles())(t)[0].text)
		for _, part := range []string{want, `parking: "default.XQ"`, "definitions: definitions.json"} {
			if !strings.Contains(text, part) {
				t.Errorf("%q is missing in\n%s", part, text)
			}
		}
		if strings.Contains(text, "retry: ") != (name == "dramatiq") {
			t.Errorf("%q: retry in\n%s", name, text)
		}
	}
}

func TestWrite_overwritesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := New(Options{Framework: must.Get(FrameworkOf(""))(t), Queue: "orders", Broker: profile.BrokerKafka})
	if others := must.Get(d.Write(dir))(t); !slices.Equal(others, []string{"message.json", "spillway.schema.json"}) {
		t.Errorf("wrote %q besides the profile", others)
	}
	path := filepath.Join(dir, FileProfile)
	if text := string(must.Get(os.ReadFile(path))(t)); !strings.Contains(text, "\nbroker: kafka\n") {
		t.Errorf("the profile has no broker:\n%s", text)
	}
	must.Do(t, os.WriteFile(path, []byte("mine"), 0o644))
	if _, err := d.Write(dir); exit.Code(err) != result.ExitUsage || string(must.Get(os.ReadFile(path))(t)) != "mine" {
		t.Errorf("a second draft: %v; want a usage error, and the file unchanged", err)
	}
}
