package traffic

import (
	"reflect"
	"strings"
	"testing"
)

func TestReader_checksFirstMessage(t *testing.T) {
	t.Parallel()
	const asJSON = "{content_type: application/json}"
	for name, row := range map[string]struct{ file, text, properties, want string }{
		"a trailing comma":           {"b.json", "{\n\"order\": {{order}},\n}\n", asJSON, "b.json: line 2: invalid JSON * remove the comma"},
		"a comment line":             {"b.json", "\n// an order\n{}", asJSON, "b.json: line 2: * remove the comment"},
		"a comment, without a type":  {"b.json", "# an order\n{}", "{}", "b.json: line 1: * remove the comment"},
		"a missing brace":            {"b.tmpl", "{\n\"a\": 1\n\n", "{content_type: 'application/ld+json; charset=utf-8', content_encoding: UTF-8}", "b.tmpl: line 2: * unexpected end"},
		"two documents":              {"b.json", "{}\n{}\n", asJSON, "b.json: line 2: * .jsonl"},
		"an empty file":              {"b.json", "\n", asJSON, "b.json: is empty * write the body"},
		"an invalid captured body":   {"b.jsonl", "\n" + strings.Replace(wholeMessage, ": 2}", ": 2,}", 1) + "\n{}", asJSON, "b.jsonl: line 2: payload: * remove the comma"},
		"a template comment":         {"b.json", "{{/* an order */}}\n{\"cents\": {{order}}00}", asJSON, ""},
		"binary":                     {"b.bin", "\x0a\x24{{id}}\x00\xff", "{content_type: application/x-protobuf}", ""},
		"binary without a type":      {"b.bin", "{\x00\xff", "{}", ""},
		"an empty binary body":       {"b.bin", "", "{content_type: application/octet-stream}", ""},
		"compressed JSON":            {"b.json.gz", "\x1f\x8b\x08\x00", "{content_type: application/json, content_encoding: gzip}", ""},
		"lines of JSON":              {"b.txt", "{}\n{}\n", "{content_type: application/x-ndjson}", ""},
		"text that begins with hash": {"b.json", "# a title", "{content_type: text/markdown}", ""},
	} {
		_, _, got := checkExample(t, map[string]string{row.file: row.text}, map[string]string{"message.body": row.file, "message.properties": row.properties})
		place, remedy, _ := strings.Cut(row.want, " * ")
		if (got == "") != (row.want == "") || (got != "" && (!strings.HasPrefix(got, "message.body: "+place) || !strings.Contains(got, remedy))) {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestTemplates_drawIndependently(t *testing.T) {
	t.Parallel()
	const pick = `{{pick "a" "b"}}`
	p, all, problems := checkExample(t, map[string]string{"b.txt": pick + "{{uuid}}"}, map[string]string{
		"message.body": "b.txt", "message.routing_key": "'" + pick + "'", "message.properties": "{content_type: text/plain, type: '" + pick + "', correlation_id: '{{uuid}}'}",
		"message.headers": "{type: '" + pick + "', correlation_id: '{{uuid}}'}",
	})
	if problems != "" {
		t.Fatal(problems)
	}
	const n = 1600
	messages, combinations, ids := firstMessages(t, p, all, n), map[string]int{}, map[string]bool{}
	for _, m := range messages {
		combinations[string(m.Body[:1])+m.RoutingKey+m.Type+m.Extras.Headers[1].Value]++
		ids[string(m.Body[1:])], ids[m.CorrelationID], ids[m.Extras.Headers[0].Value] = true, true, true
	}
	for combination, count := range combinations {
		if count < 60 || count > 140 { // 100 are expected, with a standard deviation of 10
			t.Errorf("%s was drawn %d times", combination, count)
		}
	}
	if len(combinations) != 16 || len(ids) != 3*n {
		t.Errorf("%d combinations of 16, and %d ids of %d", len(combinations), len(ids), 3*n)
	}
	if !reflect.DeepEqual(messages, firstMessages(t, p, all, n)) {
		t.Error("the same messages differ when they are made again")
	}
}
