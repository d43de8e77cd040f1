package captured_test

import (
	"encoding/base64"
	"errors"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/input/textfile"
	"spillway/loadgen/captured"
)

// Messages as recorded by RabbitMQ 4.3's management API and its rabbitmq_tracing plugin.
const (
	fromQueue = `{"payload_bytes":11,"redelivered":false,"exchange":"orders","routing_key":"order.created","message_count":2,"properties":` +
		`{"type":"order.created","app_id":"shop","message_id":"m-1","correlation_id":"c-1","priority":4,"delivery_mode":2,"headers":` +
		`{"x-death":[{"count":1}],"x-first-death-queue":"orders","traceparent":"00-aa","tenant":"a","tries":3,"share":0.5,"beta":true,"none":null,"limits":[null,7]},` +
		`"content_type":"application/json","expiration":"60000","user_id":"shop"},"payload":"{\"a\": \"ä\"}","payload_encoding":"string"}`
	empty   = `{"payload_bytes":2,"redelivered":true,"exchange":"","routing_key":"q","message_count":0,"properties":[],"payload":"/v8=","payload_encoding":"base64"}`
	fromLog = `{"timestamp":"2026-12-23 9:00:00:123","type":"published","node":"rabbit@a","connection":"c","vhost":"/","user":"u","channel":1,"exchange":"orders","queue":"none",` +
		`"routed_queues":["q"],"routing_keys":["order.paid"],"properties":{"headers":{"tenant":"b"},"delivery_mode":2,"type":"paid"},"payload":"eyJiIjoxfQ=="}`
	bodyLike = `{"payload":"x","properties":{"type":"house"},"routing_key":"no.encoding"}`
)

var wholeMessages = []captured.Message{
	{Body: []byte(`{"a": "ä"}`), Head: &captured.Head{
		RoutingKey: "order.created", ContentType: "application/json", CorrelationID: "c-1", Type: "order.created",
		Own: broker.Own{AppID: "shop", Priority: 4, HasPriority: true, Headers: []broker.Header{
			{Key: "beta", Value: "true", Data: true}, {Key: "limits", Value: "[null,7]", Data: []any{nil, int64(7)}}, {Key: "none", Value: "null", Data: broker.Void{}},
			{Key: "share", Value: "0.5", Data: 0.5}, {Key: "tenant", Value: "a"}, {Key: "tries", Value: "3", Data: int64(3)},
		}},
	}},
	{Body: []byte("\xfe\xff"), Head: &captured.Head{RoutingKey: "q"}},
	{Body: []byte(`{"b":1}`), Head: &captured.Head{RoutingKey: "order.paid", Type: "paid", Own: broker.Own{Headers: []broker.Header{{Key: "tenant", Value: "b"}}}}},
}

func read(t *testing.T, text string) []captured.Message {
	t.Helper()
	all, err := captured.Read([]byte(text))
	if err != nil {
		t.Fatalf("%v in %.300s", err, text)
	}
	return all
}

func TestEachLineIsABody(t *testing.T) {
	t.Parallel()
	const text = "{\"a\": 1}\n\n  [1, 2] \n\"text {{id}}\"\n \t\n7\n" + bodyLike
	for name, saved := range map[string]string{
		"as it is": text, "on Windows": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "with an empty line at its end": text + "\n\n",
	} {
		want := []captured.Message{
			{Line: 1, Body: []byte(`{"a": 1}`)}, {Line: 3, Body: []byte("[1, 2]")}, {Line: 4, Body: []byte(`"text {{id}}"`)}, {Line: 6, Body: []byte("7")}, {Line: 7, Body: []byte(bodyLike)},
		}
		if got := read(t, saved); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAMessageAsRabbitMQWritesItDownIsWhole(t *testing.T) {
	t.Parallel()
	pretty := strings.NewReplacer(`,"properties"`, ",\n  \"properties\"", `,"payload"`, ",\n  \"payload\"").Replace
	for name, row := range map[string]struct {
		text  string
		lines []int
	}{
		"one in each line":               {fromQueue + "\n" + empty + "\n\n" + fromLog, []int{1, 2, 4}},
		"answers of several":             {"[" + fromQueue + "," + empty + "]\n[" + fromLog + "]", []int{1, 1, 2}},
		"an answer of all":               {"[" + fromQueue + ", " + empty + ", " + fromLog + "]", []int{1, 1, 1}},
		"an answer made easy to read":    {pretty("[\n" + fromQueue + ",\n" + empty + ",\n" + fromLog + "\n]\n"), []int{1, 1, 1}},
		"beside a body of the same file": {fromQueue + "\n" + empty + "\n" + fromLog + "\n{}", []int{1, 2, 3, 4}},
	} {
		got := read(t, row.text)
		for i, line := range row.lines {
			want := captured.Message{Line: line, Body: []byte("{}")}
			if i < len(wholeMessages) {
				want = wholeMessages[i]
				want.Line = line
			}
			if i >= len(got) || !reflect.DeepEqual(got[i], want) {
				t.Errorf("%s: got %+v, want %+v as number %d", name, got, want, i)
			}
		}
		if len(got) != len(row.lines) {
			t.Errorf("%s: %d messages", name, len(got))
		}
	}
}

func TestWhatIsNoMessageIsNamedByItsLine(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ text, want string }{
		"half a document":             {"{}\n\n{\"a\": 1", "line 3, column 7: each line must be a complete JSON document: unexpected end of JSON input"},
		"a comma too many":            {"{},\n{}", "line 1, column 3: each line must be a complete JSON document: invalid character ','"},
		"a document over many lines":  {"{\n  \"a\": 1\n}\n", "line 1, column 1: each line must be"},
		"another encoding":            {"{}\n{\"a\": \"\xe4\"}", "line 2: is not valid UTF-8"},
		"an empty queue":              {"[]\n", "line 1: is RabbitMQ's response for an empty queue"},
		"a payload that was cut":      {strings.Replace(fromQueue, `\"}"`, `"`, 1), "payload has 9 bytes, and payload_bytes says 11; if you have edited it, remove payload_bytes; otherwise capture it without truncate"},
		"an error response":           {"{}\n" + `{"error":"Object Not Found","reason":"Not Found"}`, `line 2: is an error response of RabbitMQ's management API ("Object Not Found": "Not Found")`},
		"an indented error response":  {"{\n\"error\": \"not_authorized\",\n\"reason\": \"Login failed\"\n}", "line 1: is an error response"},
		"a comment":                   {"# from staging\n{}", "line 1: is a comment"},
		"no payload_encoding":         {strings.Replace(fromQueue, `,"payload_encoding":"string"`, "", 1), "looks like a captured message, but it has no payload_encoding"},
		"no payload":                  {strings.Replace(empty, `"payload":"/v8=",`, "", 1), "but it has no payload;"},
		"no properties":               {"[" + fromQueue + "," + strings.Replace(empty, `"properties":[],`, "", 1) + "]", "message 2: looks like a captured message, but it has no properties"},
		"a decoded payload":           {strings.Replace(empty, `"/v8="`, `{"a":1}`, 1), "but its payload is of type object"},
		"a trace without its node":    {strings.Replace(fromLog, `"node":"rabbit@a",`, "", 1), "but it lacks a routing key, its node"},
		"a body in a list of records": {"[" + empty + ",{}]", "message 2: is not a captured message"},
		"a priority out of range":     {strings.Replace(fromQueue, `"priority":4`, `"priority":256`, 1), "priority 256: want"},
		"long headers":                {strings.Replace(fromLog, `"b"`, "["+strings.Repeat("0,", 1<<19)+"0]", 1), "more than 1 MiB of properties"},
		"a payload that is no text":   {strings.Replace(empty, "/v8=", "/v8", 1), "line 1: message 1: payload: illegal base64"},
		"a long body":                 {"{}\n\"" + strings.Repeat("x", captured.MaxBody) + "\"", "line 2: has a body of more than 1 MiB"},
		"a long payload":              {strings.Replace(empty, "/v8=", base64.StdEncoding.EncodeToString(make([]byte, captured.MaxBody+1)), 1), "line 1: has a body of more than 1 MiB"},
	} {
		_, err := captured.Read([]byte(row.text))
		if _, ok := errors.AsType[*textfile.PositionError](err); !ok || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %v, want %s", name, err, row.want)
		}
	}
	for text, want := range map[string]error{
		"\n \n": captured.ErrNone, "": captured.ErrNone, strings.Repeat("1\n", captured.MaxMessages+1): captured.ErrTooMany, "PK\x03\x04\x14\x00": textfile.ErrNotText,
	} {
		if _, err := captured.Read([]byte(text)); !errors.Is(err, want) {
			t.Errorf("%.10q: %v, want %v", text, err, want)
		}
	}
}

func TestAFileIsKnownByItsName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"a.jsonl": true, "b/C.JSONL": true, "a.ndjson": true, "a.json": false, "jsonl": false} {
		if captured.IsFile(name) != want {
			t.Errorf("%s: %v", name, !want)
		}
	}
	if !captured.AreRecords([]byte("\n["+fromQueue+"]")) || captured.AreRecords([]byte(bodyLike)) || captured.AreRecords(nil) {
		t.Error("messages of RabbitMQ's are told from bodies wrongly")
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range []string{fromQueue + "\n{}", "[" + empty + "]", fromLog, bodyLike, "\ufeff7\r\n\"x\""} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		all, err := captured.Read(file)
		if (err == nil) != (len(all) > 0) {
			t.Errorf("%d messages, %v", len(all), err)
		}
		for _, m := range all {
			if m.Line < 1 || (m.Head == nil && len(m.Body) == 0) {
				t.Errorf("%+v", m)
			}
		}
	})
}

func TestReadAcceptsEditedRecords(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]*strings.Replacer{
		"whole numbers with a point": strings.NewReplacer(`:11,`, `:11.0,`, `"priority":4`, `"priority":4.0`),
		"a payload that was longer":  strings.NewReplacer(`:11,`, `:300,`),
		"no payload_bytes":           strings.NewReplacer(`"payload_bytes":11,`, ""),
	} {
		want := wholeMessages[0]
		want.Line = 1
		if got := read(t, edit.Replace(fromQueue)); !reflect.DeepEqual(got, []captured.Message{want}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestReadKeepsBodiesWithCommonFields(t *testing.T) {
	t.Parallel()
	for _, body := range []string{`{"error":"timeout","reason":"slow","order":7}`, `[{"payload":{"a":1},"exchange":"NYSE","routing_key":"k"}]`, `"payload"`, `{"payload_bytes":7}`} {
		if got := read(t, body); len(got) != 1 || string(got[0].Body) != body {
			t.Errorf("%s: %+v", body, got)
		}
	}
}

func TestReadRefusesLongListWithoutDecodingIt(t *testing.T) { //nolint:paralleltest // it measures the allocations of the process
	file := []byte(`[{"payload":1}` + strings.Repeat(",{}", 1<<19) + "]")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := captured.Read(file)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err == nil || used > uint64(4*len(file)) {
		t.Errorf("%d bytes allocated for a file of %d, error %v", used, len(file), err)
	}
}
