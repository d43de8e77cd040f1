package traffic

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// checkExample loads the example service's profile with other files and more settings, and returns
// its problems.
func checkExample(t *testing.T, files, sets map[string]string) (p *profile.Profile, all Files, problems string) {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS("../../examples/inventory")))
	for name, text := range files {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	text, err := os.ReadFile(filepath.Join(dir, "spillway.yaml"))
	must.Do(t, err)
	var settings []profile.Set
	for path, value := range sets {
		settings = append(settings, profile.Set{Path: path, Value: value})
	}
	all = Files{}
	p, err = profile.Parse(profile.Source{Data: text}, settings, all.Reader(dir))
	var wrong profile.Problems
	if err != nil && !errors.As(err, &wrong) {
		t.Fatal(err)
	}
	for _, one := range wrong {
		problems += one.Path + ": " + one.Message + "\n"
	}
	return p, all, problems
}

func TestReader_idInBody(t *testing.T) {
	t.Parallel()
	const place = "body:/event/id"
	for body, want := range map[string]string{
		`{"event": {"id": {{id}}}, "order": {{order}}}`: "",
		`{"event": {"id": "{{id}}"}}`:                   "",
		`{"event": {"id": "id-{{id}}"}}`:                "message.id: order.json: write \"{{id}}\" as the value of that field\n",
		`{"id": "{{id}}"}`:                              "message.id: order.json: write \"{{id}}\" as the value of that field\n",
	} {
		if _, _, got := checkExample(t, map[string]string{"order.json": body}, map[string]string{"message.id": place}); got != want {
			t.Errorf("%s: %q, want %q", body, got, want)
		}
	}
	if _, _, got := checkExample(t, nil, map[string]string{"message.id": "header:x-id"}); strings.TrimSpace(got) != "" {
		t.Errorf("an id in a header needs nothing in the body: %s", got)
	}
}

const wholeMessage = `{"routing_key":"order.paid","properties":{"type":"paid","headers":{"tenant":"b","x-id":"old","beta":true}},"payload":"{\"id\": null, \"n\": 2}","payload_encoding":"string"}`

// firstMessages returns the first messages of a run of the profile.
func firstMessages(t *testing.T, p *profile.Profile, all Files, n int64) (messages []broker.Message) {
	t.Helper()
	own, problems := all.templates(p, noEnv)
	keys, err := random.UniformKeys(1)
	if err != nil || len(problems) > 0 {
		t.Fatal(err, problems)
	}
	own.Factory = &publish.Factory{Base: event.ClockAt(time.Unix(1e9, 0)), Run: "r", Exchange: "orders", Keys: keys, CountMin: 1, CountMax: 1}
	for seq := range n {
		var m broker.Message
		own.Make(&m, nil, seq, 0, 0)
		messages = append(messages, m)
	}
	return messages
}

func TestCaptured_sentInOrderWithRunIDs(t *testing.T) {
	t.Parallel()
	files := map[string]string{"captured.jsonl": `{"n": 1, "id": "old"}` + "\r\n\r\n" + wholeMessage}
	for place, bodies := range map[string][2]string{
		"message_id": {`{"n": 1, "id": "old"}`, `{"id": null, "n": 2}`}, "header:x-id": {`{"n": 1, "id": "old"}`, `{"id": null, "n": 2}`},
		"body:/id": {`{"n": 1, "id": "ID"}`, `{"id": "ID", "n": 2}`},
	} {
		p, all, problems := checkExample(t, files, map[string]string{
			"message.body": "captured.jsonl", "message.id": place, "message.routing_key": "", "message.properties": "{content_type: text/plain}", "message.headers": "{tenant: 'seq {{seq}}'}",
		})
		if problems != "" {
			t.Fatal(problems)
		}
		want := "captured.jsonl: 2 captured messages, sent in order; 1 of them have their own key, properties and headers"
		if said := all.Describe(p); len(said) != 1 || said[0] != want {
			t.Errorf("said %q, want %q", said, want)
		}
		for seq, m := range firstMessages(t, p, all, 4) {
			if got := strings.ReplaceAll(string(m.Body), m.MessageID, "ID"); got != bodies[seq%2] || m.ContentType != "text/plain" || envelope.Sequence("r", &m.Headers, m.MessageID) != int64(seq) {
				t.Errorf("%s: message %d is %s, %+v", place, seq, got, m)
			}
			headers := map[string]any{}
			for _, h := range m.Extras.Headers {
				if _, twice := headers[h.Key]; twice {
					t.Errorf("%s: message %d has the header %s twice", place, seq, h.Key)
				}
				if headers[h.Key] = h.Value; h.Data != nil {
					headers[h.Key] = h.Data
				}
			}
			expected := map[string]any{"tenant": "seq " + string(rune('0'+seq))}
			if seq%2 == 1 {
				expected["x-id"], expected["beta"] = "old", true
			}
			if place == "header:x-id" {
				expected["x-id"] = m.MessageID
			}
			if key := []string{"", "order.paid"}[seq%2]; m.RoutingKey != key || m.Type != key[min(len(key), len("order.")):] || !reflect.DeepEqual(headers, expected) {
				t.Errorf("%s: message %d has the key %q, the type %q and the headers %v, want %v", place, seq, m.RoutingKey, m.Type, headers, expected)
			}
		}
	}
}

func TestCaptured_problems(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ file, text, id, want string }{
		"a line that is cut":     {"a.jsonl", "{}\n{\"a\"", "message_id", "message.body: a.jsonl: line 2, column 4: each line must be a complete JSON document: unexpected end of JSON input\n"},
		"no field for the id":    {"a.jsonl", `{"id": "x"}` + "\n\n" + `{"id": 7}`, "body:/id", "message.id: a.jsonl: line 3: that field holds no string that the message id could replace\n"},
		"a name of a template's": {"a.json", "[" + wholeMessage + "]", "message_id", "message.body: holds captured messages: give the file the extension .jsonl to send them one by one\n"},
	} {
		_, _, got := checkExample(t, map[string]string{row.file: row.text}, map[string]string{"message.body": row.file, "message.id": row.id})
		if got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestReader_normalisesEncodings(t *testing.T) {
	t.Parallel()
	const body = `{"id": {{id}}}` + "\r\n"
	wide := "\xff\xfe"
	for _, c := range body {
		wide += string(c) + "\x00"
	}
	p, all, problems := checkExample(t, map[string]string{"order.json": wide, "schema.sql": "\ufeffselect 1;\r\n"}, map[string]string{"message.properties": "{}"})
	if problems != "" || string(all.Text("schema.sql")) != "select 1;\n" {
		t.Fatalf("%s, %q", problems, all.Text("schema.sql"))
	}
	if m := firstMessages(t, p, all, 1)[0]; string(m.Body) != `{"id": "`+m.MessageID+`"}`+"\n" {
		t.Errorf("the body is %q", m.Body)
	}
	const compressed = "\x1f\x8b\x08\x00\r\n"
	p, all, _ = checkExample(t, map[string]string{"order.json": compressed}, map[string]string{"message.properties": "{content_type: application/xml}"})
	if m := firstMessages(t, p, all, 1)[0]; string(m.Body) != compressed {
		t.Errorf("compressed XML became %q", m.Body)
	}
	p, all, _ = checkExample(t, map[string]string{"order.json": "MSH|1\rPID|2\r"}, map[string]string{"message.properties": "{content_type: x-application/hl7-v2+er7}"})
	if m := firstMessages(t, p, all, 1)[0]; string(m.Body) != "MSH|1\rPID|2\r" {
		t.Errorf("a text that is no JSON has become %q", m.Body)
	}
}

func TestReadText_sizeLimit(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "rows.sql")
	must.Do(t, errors.Join(os.WriteFile(name, nil, 0o600), os.Truncate(name, 10*maxTextFile)))
	if r, err := readText(name); !errors.Is(err, textfile.ErrTooLarge) || len(r.text) > 0 {
		t.Errorf("%d bytes, %v", len(r.text), err)
	}
	if r, err := readText("/dev/zero"); !errors.Is(err, textfile.ErrTooLarge) || len(r.text) > 0 {
		t.Errorf("%d bytes, %v, of a file without end", len(r.text), err)
	}
}

func TestCheckKey(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ key, body, headers, want string }{
		{"order-{{seq}}", `{"order": {{order}}}`, "{}", ""},
		{"{{run}}{{seq}}", `{}`, `{order: "{{run}}{{seq}}"}`, ""},
		{"{{seq}}", `{"order": "{{id}}"}`, "{}", "service.done.key: no message has {{seq}}"},
		{"{{run}}{{seq}}", `{"order": {{seq}}}`, "{}", "service.done.key: no message has {{run}}"},
	} {
		_, _, got := checkExample(t, map[string]string{"order.json": row.body}, map[string]string{"service.done.key": `"` + row.key + `"`, "message.headers": row.headers})
		if (got == "") != (row.want == "") || !strings.HasPrefix(got, row.want) {
			t.Errorf("%s in %s: %q, want %q", row.key, row.body, got, row.want)
		}
	}
}

func TestCaptured_warnsOfTemplateValues(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ line, id, want string }{
		{`{"text": "Hello {{name}}", "order": "order-{{ order }}"}`, "message_id", "warning: a.jsonl: line 2 has {{order}}, which is sent literally"},
		{`{"id": "{{id}}", "sku": "{{pick \"a\" \"b\"}}"}`, "body:/id", "line 2 has {{pick}}"},
		{`{"id": "{{id}}"}`, "body:/id", ""},
		{`{"text": "Hello {{name}}, {{order.id}}"}`, "message_id", ""},
	} {
		p, all, problems := checkExample(t, map[string]string{"a.jsonl": `{"id": "a"}` + "\n" + row.line}, map[string]string{"message.body": "a.jsonl", "message.id": row.id})
		if problems != "" {
			t.Fatal(problems)
		}
		if said := strings.Join(all.Describe(p), "\n"); strings.Contains(said, "warning") != (row.want != "") || !strings.Contains(said, row.want) {
			t.Errorf("%s: %q, want %q", row.line, said, row.want)
		}
	}
}

func TestCheckVersion(t *testing.T) {
	t.Parallel()
	for body, refused := range map[string]bool{`{"o": {{order}}, "v": {{version}}}`: false, `{"o": {{order}}}`: true, `{"v": {{version}}}`: true} {
		_, _, got := checkExample(t, map[string]string{"order.json": body}, map[string]string{"service.done.sql": "q", "service.done.versions": "q"})
		if strings.Contains(got, "needs messages with") != refused {
			t.Errorf("%s: got %v, want refused %t", body, got, refused)
		}
	}
}

func TestReader_typedHeadersAreJSON(t *testing.T) {
	t.Parallel()
	for headers, want := range map[string]string{
		`{a: 20, b: true, c: "{{seq}}", d: "[1, 2.5]"}`: "",
		`{a: high}`: `message.typed_headers.a: "high" is not JSON`,
	} {
		if _, _, got := checkExample(t, nil, map[string]string{"message.typed_headers": headers}); !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, want %q", headers, got, want)
		}
	}
}

func TestTemplates_envInBodyAndHeaders(t *testing.T) {
	t.Parallel()
	p, all, problems := checkExample(t, map[string]string{"order.json": `{"id": "{{id}}", "a": {{env "SPILLWAY_UNSET"}}, "b": "k-{{env "SPILLWAY_UNSET"}}"}`},
		map[string]string{"message.headers.key": `{{env "SPILLWAY_UNSET"}}`})
	if err := all.CheckEnv(p); strings.TrimSpace(problems) != "" || err == nil || !strings.Contains(err.Error(), "$SPILLWAY_UNSET is not set") {
		t.Fatalf("problems %q, and without the variable: %v", problems, err)
	}
	parsed, _ := all.templates(p, func(string) string { return `x"y` })
	if got := render(&parsed, testMessage()); !strings.Contains(got, `"a": "x\"y", "b": "k-x\"y"}`) || !strings.Contains(got, ` x"y`) {
		t.Errorf("got %s", got)
	}
}
