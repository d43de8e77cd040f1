package topology

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestFromDefinitions_parking(t *testing.T) {
	t.Parallel()
	const queues = `"queues": [{"name": "work", "arguments": {"x-queue-type": "quorum"}}, {"name": "a"}, {"name": "b"},
		{"name": "wait", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work"}}]`
	bind := func(source, kind, to string) string {
		return `{"source": "` + source + `", "destination_type": "` + kind + `", "destination": "` + to + `"}`
	}
	const toA = `"definition": {"dead-letter-exchange": "", "dead-letter-routing-key": "a"}`
	toDLX := Policies{"work": {keyDeadLetterExchange: "dlx"}}
	for name, tt := range map[string]struct {
		policies, bindings string
		reported           Policies
		want, unknown      string
	}{
		"the broker overrules the patterns": {policies: `{"pattern": ".", ` + toA + `}`, bindings: bind("dlx", "queue", "b"), reported: toDLX, want: "b"},
		"through another exchange":          {bindings: bind("dlx", "exchange", "x") + "," + bind("x", "exchange", "dlx") + "," + bind("x", "queue", "b"), reported: toDLX, want: "b"},
		"two bindings of one queue":         {bindings: bind("dlx", "queue", "b") + "," + bind("dlx", "queue", "b"), reported: toDLX, want: "b"},
		"no dead-lettering":                 {reported: Policies{}},
		"retries only":                      {bindings: bind("dlx", "queue", "wait"), reported: toDLX},
		"two queues":                        {bindings: bind("dlx", "queue", "a") + "," + bind("dlx", "queue", "b"), reported: toDLX, unknown: `such as "a" and "b"`},
		"no binding":                        {reported: toDLX, unknown: "bind no matching queue"},
		"estimate by queue type":            {policies: `{"pattern": ".", "apply-to": "classic_queues", "priority": 5}, {"pattern": "k$", "apply-to": "quorum_queues", ` + toA + `}`, want: "a"},
		"estimate with a PCRE pattern":      {policies: `{"pattern": "^(?!amq)", ` + toA + `}`, unknown: "which policy applies"},
	} {
		text := `{` + queues + `, "exchanges": [{"name": "dlx"}, {"name": "x"}], "policies": [` + tt.policies + `], "bindings": [` + tt.bindings + `]}`
		p := must.Get(FromDefinitions([]byte(text), Path{Work: "work", Policies: tt.reported}))(t)
		if p.Parking != tt.want || !strings.Contains(p.ParkingUnknown, tt.unknown) || (tt.unknown == "" && p.ParkingUnknown != "") {
			t.Errorf("%s: parking %q, unknown: %q", name, p.Parking, p.ParkingUnknown)
		}
	}
}

func TestFromDefinitions_target(t *testing.T) {
	t.Parallel()
	const text = `{"queues": [{"name": "work"}, {"name": "other"}], "exchanges": [{"name": "later", "type": "x-delayed-message"}],
 "bindings": [{"source": "later", "destination": "other", "destination_type": "queue"}],
 "policies": [{"name": "ha", "apply-to": "all", "definition": {"ha-mode": "all", "ha-sync-mode": "automatic"}},
  {"name": "mixed", "apply-to": "all", "definition": {"ha-mode": "all", "max-length": 5}}]}`
	target := Target{ExchangeTypes: []string{"direct", "fanout", "topic", "headers"}}
	p := must.Get(FromDefinitions([]byte(text), Path{Work: "work", Target: &target}))(t)
	const want = `{"bindings":[],"exchanges":[],"policies":[{"apply-to":"classic_queues","definition":{"max-length":5},"name":"mixed"}],`
	if !strings.HasPrefix(string(p.Definitions), want) || len(p.Omitted) != 3 {
		t.Errorf("imported %s, omitted %q", p.Definitions, p.Omitted)
	}
	if _, err := FromDefinitions([]byte(text), Path{Work: "other", Target: &target}); err == nil || !strings.Contains(err.Error(), "a broker that has the plugin") {
		t.Errorf("an exchange that is needed: got %v", err)
	}
	able := Target{ExchangeTypes: append(slices.Clone(target.ExchangeTypes), "x-delayed-message"), Mirroring: true}
	if p := must.Get(FromDefinitions([]byte(text), Path{Work: "work", Target: &able}))(t); len(p.Omitted) > 0 {
		t.Errorf("omitted for a broker that supports it: %q", p.Omitted)
	}
}

func TestFromDefinitions_invalidText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"{\n\"queues\": [\n{},\n]}": "line 4: invalid JSON: invalid character ']'",
		"{\n\"queues\": [":          "line 2: invalid JSON: unexpected end",
		"{\n\"queues\": 1}":         "line 2: invalid JSON: unexpected number for queues",
		"{\"queues\": [{\"name\": \"q\"}],\n\n\"policies\": [{\"priority\": \"1\"}]}": "line 3: invalid JSON: unexpected string for policies.0.priority",
		"{\"queues\": [{\"name\": \"q\",\n\"vhost\": {}}]}":                           "line 2: invalid JSON: unexpected object for queues.0.vhost",
		`{"queues": [` + strings.Repeat("{},", maxObjects) + "{}]}":                   "export only the virtual host",
		`{"queues": [` + strings.Repeat("0,", maxValues) + "0]}":                      "export only the virtual host",
	} {
		if _, err := FromDefinitions([]byte(text), Path{Work: "q"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50q: got %v, want %s", text, err, want)
		}
	}
}
