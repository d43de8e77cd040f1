package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/draft"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

const sampleUUID = "3F2B8C1E-7A44-4D1B-9C55-0E6F1A2B3C4D"

func TestInit_validateNamesMissingKeysOfDraft(t *testing.T) {
	t.Parallel()
	fill := regexp.MustCompile(`\{\{fill "(\\.|[^"\\])*"\}\}`)
	for name, row := range map[string]struct{ flags, lacks, has []string }{
		"spring":    {[]string{"--queue", "_a.b"}, []string{"a message of your producer"}, []string{`routing_key: "_a.b"`, "SPRING_RABBITMQ_ADDRESSES", `SERVER_PORT: "0"`}},
		"celery":    {nil, []string{"the name of the task", "the arguments of the task"}, []string{`queue: "celery"`, "id: header:id", `-n, "worker{{instance}}@%h"]`}},
		"dramatiq":  {nil, []string{"the name of the actor", "the arguments of the actor"}, []string{`retry: ["default.DQ"]`, `"queue_name": "default"`}},
		"nestjs":    {[]string{"--queue", "a"}, []string{"the pattern of @EventPattern", "a message of your producer"}, []string{`"data": 1`, ` PORT: "0"`}},
		"watermill": {[]string{"--queue", "a"}, []string{"a message of your producer"}, []string{"id: header:_watermill_message_uuid"}},
	} {
		for _, running := range []string{"--running=false", "--running"} {
			dir := t.TempDir()
			path := filepath.Join(dir, draft.FileProfile)
			if code, _, errs := runCommand(t, "", append([]string{"init", "--framework", name, running, dir}, row.flags...)...); code != result.ExitPass {
				t.Fatalf("%s: exit %d: %s", name, code, errs)
			}
			code, out, errs := runCommand(t, "", "profile", "validate", path)
			if code != result.ExitUsage || strings.Contains(out+errs, "service.command: is required") == (running == "--running") {
				t.Errorf("%s %s: exit %d: %s%s", name, running, code, out, errs)
			}
			wantAll(t, out+errs, row.lacks...)
			var all string
			for _, file := range []string{path, filepath.Join(dir, "message.json")} {
				text := strings.Replace(fill.ReplaceAllString(string(must.Get(os.ReadFile(file))(t)), "1"), "command: []", "command: [x]", 1)
				must.Do(t, os.WriteFile(file, []byte(text), 0o600))
				all += text
			}
			if code, out, errs := runCommand(t, "", "profile", "validate", path); code != result.ExitPass {
				t.Errorf("%s, filled in: exit %d: %s%s", name, code, out, errs)
			}
			if strings.Contains(all, "\n  done:") != (running == "--running") || strings.Contains(all, "\n  # writes: {") == (running == "--running") {
				t.Errorf("%s %s: want service.done only for a running service, and otherwise a hint at service.writes:\n%s", name, running, all)
			}
			if running != "--running" {
				wantAll(t, all, row.has...)
			}
		}
	}
}

func TestInit_severalSamples(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := []string{"init", "--queue", "orders", dir}
	for _, name := range []string{"created", "paid"} {
		path := filepath.Join(dir, name+".json")
		writeTestFile(t, path, `{"event_id": "`+sampleUUID+`", "order_id": "o-1", "type": "`+name+`"}`)
		args = append(args, "--message", path)
	}
	_, out, errs := runCommand(t, "", args...)
	wantAll(t, out+errs, "In message-2.json:\n  /order_id is now o-{{order}}")
	_, out, errs = runCommand(t, "", "profile", "show", filepath.Join(dir, draft.FileProfile), "--set", "service.command=[x]")
	wantAll(t, out+errs, "versions: 2\n", "body: message-1.json", "body: message-2.json", `id: "body:/event_id"`)
}

func TestInit_keepsASamplePrivate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "order.json")
	must.Do(t, os.WriteFile(path, []byte(`{"order_id": "o-1", "password": "hunter2"}`), 0o600))
	runCommand(t, "", "init", "--queue", "orders", "--message", path, dir)
	for _, name := range []string{"message.json", "message.sample.json"} {
		if mode := must.Get(os.Stat(filepath.Join(dir, name)))(t).Mode(); mode != 0o600 {
			t.Errorf("%s has the mode %v", name, mode)
		}
	}
}

func TestInit_variableNamesOneFile(t *testing.T) {
	t.Parallel()
	flags := newInit(&app{getenv: func(string) string { return "" }}).Flags()
	must.Do(t, setFromVariable(flags, flags.Lookup("message"), "SPILLWAY_INIT_MESSAGE", "my order, paid.json"))
	if got := must.Get(flags.GetStringArray("message"))(t); len(got) != 1 || got[0] != "my order, paid.json" {
		t.Errorf("got %q", got)
	}
}

func TestInit_draftLacksOnlyCommand(t *testing.T) {
	t.Parallel()
	message := filepath.Join(t.TempDir(), "sample.json")
	writeTestFile(t, message, "\ufeff{\r\n\"event_id\": \""+sampleUUID+"\", \"order_id\": 7, \"text\": \"{{name}} <queue>\"}\r\n")
	for flags, want := range map[string]string{
		"": `id: "body:/event_id"`, "--broker=jetstream": `STREAM: "{{stream}}"`, "--broker=kafka": `TOPIC: "{{queue}}"`, "--broker=sqs": `QUEUE_URL: "{{queue}}"`,
		"--request=http://127.0.0.1:{{port}}/orders": `PORT: "{{port}}"`, "--framework=nestjs": `"data": {`,
	} {
		dir := t.TempDir()
		code, out, errs := runCommand(t, "", append(strings.Fields("init --queue orders "+flags), "--message", message, dir)...)
		if code != result.ExitPass {
			t.Fatalf("%s: exit %d: %s", flags, code, errs)
		}
		for _, name := range []string{draft.FileProfile, "message.json", draft.FileSchema} {
			out += string(must.Get(os.ReadFile(filepath.Join(dir, name)))(t))
		}
		wantAll(t, out, want, "/event_id is now {{id}}", "# yaml-language-server: $schema=./"+draft.FileSchema+"\n", string(profile.Schema()),
			`"event_id": "{{id}}", "order_id": 207{{seq 7}}, "text": "{{"{{"}}name}} <queue>"}`)
		if !strings.HasPrefix(flags, "--request") {
			wantAll(t, string(must.Get(os.ReadFile(filepath.Join(dir, "message.sample.json")))(t)), sampleUUID+`", "order_id": 7, "text": "{{name}} <queue>"}`)
		}
		code, _, errs = runCommand(t, "", "profile", "validate", filepath.Join(dir, draft.FileProfile), "--set", "service.command=[x]")
		if (code == result.ExitPass) == (flags == "--framework=nestjs") { // its pattern is still to be filled in
			t.Errorf("%s: exit %d: %s", flags, code, errs)
		}
	}
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in\n%s", part, text)
		}
	}
}

func TestInit_rejectsIncompleteFlags(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]string{
		"":                              "init needs --queue",
		"--request=http://localhost/":   "--request needs --queue",
		"--queue=a --request=localhost": "want an http or https URL",
		"--queue=a --broker=nats":       "want one of rabbitmq, jetstream, kafka, sqs",
		"--queue=a --broker=sqs --request=http://localhost/": "need RabbitMQ",
		"--queue=a --message=init.go":                        "line 1: invalid character 'p' looking for beginning of value; want one JSON message",
		"--framework=celery --message=a.json":                "the arguments of a call",
		"--framework=rails":                                  "want one of celery, dramatiq, nestjs, spring, watermill",
	} {
		dir := filepath.Join(t.TempDir(), "load")
		code, _, errs := runCommand(t, "", append(strings.Fields("init "+flags), dir)...)
		if _, err := os.Stat(dir); code != result.ExitUsage || !strings.Contains(errs, want) || err == nil {
			t.Errorf("%s: exit %d: %s; want %q, and no directory", flags, code, errs, want)
		}
	}
}
