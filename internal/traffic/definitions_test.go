package traffic

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestKeep_definitions(t *testing.T) {
	t.Parallel()
	const export = `{"users": [{"name": "app", "password": "hunter2"}], "permissions": [{"user": "hunter2"}],
 "parameters": [{"component": "shovel", "value": {"src-uri": "amqp://app:hunter2@old"}},
  {"component": "operator_policy", "vhost": "a", "name": "guardrail", "value": {"pattern": ".*", "definition": {"max-length": 200}}}], "global_parameters": [{"name": "hunter2"}],
 "queues": [{"name": "work", "vhost": "a", "arguments": {"x-max-length": 1e3, "note": "<&>"}}, {"name": "hunter2", "vhost": "b"}]}`
	all, dir := Files{}, t.TempDir()
	p := must.Get(readService(all, serviceFiles(t, map[string]string{"definitions.json": export}), ""))(t)
	for range 2 { // the second finds the first's copy
		if name := must.Get(all.Keep(dir, p))(t).Setup.Definitions; name != "definitions.json" {
			t.Errorf("kept as %s", name)
		}
	}
	if text := allText(t, dir); strings.Contains(text, "hunter2") || !strings.Contains(text, "guardrail") {
		t.Errorf("kept %s", text)
	}
	path := filepath.Join(dir, "definitions.json")
	kept := must.Get(os.ReadFile(path))(t)
	for name, tt := range map[string]struct {
		from, to string
		same     bool
	}{"as kept": {"", "", true}, "with CRLF": {"\n", "\r\n", true}, "edited": {"1e3", "5", false}} {
		must.Do(t, os.WriteFile(path, bytes.ReplaceAll(kept, []byte(tt.from), []byte(tt.to)), 0o600))
		again := Files{}
		must.Get(readService(again, dir, ""))(t)
		if same := again["definitions.json"].SHA256 == checksum([]byte(export)); same != tt.same { // released versions stored that checksum
			t.Errorf("%s: counts as the original: %t", name, same)
		}
	}
}
