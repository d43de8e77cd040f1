package profile_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

// withSecrets has "hunter2" wherever a profile can hold a secret.
const withSecrets = `name: secrets
load: {rate: 1, duration: 1s}
description: see https://ann:hunter2@wiki
labels: {dsn: "postgres://app:hunter2@db"}
message: {routing_key: work, body: m.json, headers: {Authorization: Bearer hunter2}}
setup: {definitions: d.json, command: [migrate, -database, "postgres://app:hunter2@db?x=1&y=2", --password, hunter2, up]}
service:
  queue: work
  command: [./service, --token=hunter2]
  env: {OTHER_DB: "mysql://app:hunter2@db", DB_PASSWORD: hunter2, BROKER_PASSWORD: rabbitmq, URL: "{{amqp}}", API_KEY: '{{env "KEY"}}'}
sweep: {vary: [{key: service.env.DB_PASSWORD, values: [hunter2, hunter2b]}]}
`

func parseText(t *testing.T, text string) *profile.Profile {
	t.Helper()
	return must.Get(profile.Parse(profile.Source{Name: "secrets.yaml", Data: []byte(text)}, nil))(t)
}

func TestSavedProfilesHaveNoSecrets(t *testing.T) {
	t.Parallel()
	p := parseText(t, withSecrets)
	for _, saved := range []string{string(profile.Marshal(p)), string(must.Get(json.Marshal(p))(t))} {
		if strings.Contains(saved, "hunter2") {
			t.Errorf("a secret is in %s", saved)
		}
		again := parseText(t, saved)
		want := []string{
			"message.headers.Authorization", "service.command.1", "service.env.BROKER_PASSWORD", "service.env.DB_PASSWORD",
			"service.env.OTHER_DB", "setup.command.2", "setup.command.4", "sweep.vary.0.values.0", "sweep.vary.0.values.1",
		}
		if got := slices.Sorted(slices.Values(again.MaskedKeys())); !slices.Equal(got, want) {
			t.Errorf("masked keys %q, want %q", got, want)
		}
		if restored := again.WithSecretsOf(p); !reflect.DeepEqual(restored, p) {
			t.Errorf("with its secrets back it is\n%s", profile.MarshalWithSecrets(restored))
		}
	}
	if !reflect.DeepEqual(p, parseText(t, withSecrets)) {
		t.Error("saving has changed the profile")
	}
	if !profile.Equivalent([]byte(withSecrets), profile.Marshal(p)) {
		t.Error("a profile that an earlier version saved with its secrets counts as another")
	}
}

func TestASecretIsNotRestoredForAnotherHost(t *testing.T) {
	t.Parallel()
	saved := parseText(t, withSecrets).Redacted()
	other := parseText(t, strings.Replace(withSecrets, "mysql://app:hunter2@db", "mysql://app:hunter2@other", 1))
	if got := saved.WithSecretsOf(other).MaskedKeys(); !slices.Equal(got, []string{"service.env.OTHER_DB"}) {
		t.Errorf("still masked: %q, want service.env.OTHER_DB", got)
	}
}

// An earlier release knew fewer names, and so saved some secrets whole and others in part.
func TestSecretsThatAnEarlierReleaseSaved(t *testing.T) {
	t.Parallel()
	with := func(env string) string { return strings.Replace(withSecrets, "env: {", "env: {"+env+", ", 1) }
	saved := with(`SECRET_KEY_BASE: earlier, OPTIONS: "password=xxxxx&master_key=abc", SECRET_OPTIONS: "password=xxxxx&a=b"`)
	now := with(`SECRET_KEY_BASE: today, OPTIONS: "password=hunter2&master_key=abc", SECRET_OPTIONS: "password=hunter2&a=b"`)
	restored := parseText(t, saved).WithSecretsOf(parseText(t, now))
	if want := parseText(t, strings.Replace(now, "today", "earlier", 1)); !reflect.DeepEqual(restored, want) {
		t.Errorf("the baseline runs with %v, want %v", restored.Service.Env, want.Service.Env)
	}
	if profile.Equivalent([]byte(saved), profile.Marshal(restored)) {
		t.Error("its directory can be resumed, although its masked values are unknown")
	}
}

func TestNoProfileKeyCountsAsSecret(t *testing.T) {
	t.Parallel()
	for _, f := range profile.Fields() {
		axes := []profile.Axis{{Key: f.Path, Values: []string{"Zq81Value77"}}}
		if got := profile.RedactedAxes(axes); !reflect.DeepEqual(got, axes) {
			t.Errorf("a sweep shows %v", got)
		}
	}
}

func TestRecordedSecretsAreMaskedAndNothingElse(t *testing.T) {
	t.Parallel()
	const recorded = `{"broker": "rabbitmq", "later": 1, "service": {"command": ["s", "--password", "a"], "env": {"DB": "p://u:b@h?x\u0026y", "MQ_PASSWORD": "rabbitmq", "PAT": "Zq81"}}}`
	const want = `{"broker": "rabbitmq", "later": 1, "service": {"command": ["s", "--password", "xxxxx"], "env": {"DB": "p://u:xxxxx@h?xxxxx", "MQ_PASSWORD": "xxxxx", "PAT": "xxxxx"}}}`
	if got := secret.Untagged(string(profile.RedactRecorded([]byte(recorded)))); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestSyntaxErrorsDoNotQuoteASecret(t *testing.T) {
	t.Parallel()
	for _, first := range `|>*&!%@"'[{#,?:-` + "`" {
		text := "name: a\nservice:\n  env:\n    DB_PASSWORD: " + string(first) + "hunter2\n"
		if _, err := profile.Parse(profile.Source{Data: []byte(text)}, nil); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("a password that starts with %c: %v", first, err)
		}
	}
}

func TestRedacted_masksRequestHeadersUnlessKnownToBeHarmless(t *testing.T) {
	t.Parallel()
	p := parseText(t, `name: logins
load: {rate: 1, duration: 1s}
request:
  url: http://127.0.0.1:{{port}}/orders
  body: order.json
  headers: {Cookie: 'session=hunter2a; cart={{seq}}', X-Auth: Token hunter2b, Accept: text/csv, Idempotency-Key: '{{id}}'}
  login: {url: 'http://127.0.0.1:{{port}}/login', headers: {X-Client: hunter2c}}
service: {queue: events, command: [./api]}
`)
	want := map[string]string{"Cookie": "session=xxxxx; cart={{seq}}", "X-Auth": "xxxxx", "Accept": "text/csv", "Idempotency-Key": "{{id}}"}
	masked := p.Redacted()
	if secret.Untagged(fmt.Sprint(masked.Request.Headers)) != fmt.Sprint(want) || len(masked.MaskedKeys()) != 3 || !reflect.DeepEqual(masked.WithSecretsOf(p), p) {
		t.Errorf("headers %v, masked keys %v", masked.Request.Headers, masked.MaskedKeys())
	}
	var known secret.Set
	p.AddSecrets(&known)
	for _, text := range []string{
		known.Redact("got hunter2a, hunter2b and hunter2c"), secret.Mask("", "--set request.headers.X-Auth=hunter2"),
		string(profile.RedactRecorded([]byte(`{"request": {"headers": {"Cookie": "a=hunter2", "X-Auth": "hunter2"}}}`))),
	} {
		if strings.Contains(text, "hunter2") {
			t.Errorf("a login is in %s", text)
		}
	}
}

// withUnnamedSecrets has "Zq81" in values whose names do not show that they are secrets.
const withUnnamedSecrets = `name: unnamed
load: {rate: 1, duration: 1s}
message: {routing_key: work, body: m.json}
setup: {command: [sh, -c, "A=Zq81a B=2 migrate"]}
service:
  queue: work
  command: [env, PAT=Zq81b, ./service, "https://host/Zq81c"]
  env:
    AMQP_URL: "{{amqp}}"
    HOOK: https://host/T0/Zq81d?a=b # see HOOK
    PAT: Zq81e
    PEM: |
      Zq81f
      Zq81g
sweep: {vary: [{key: service.env.PAT, values: [Zq81h, Zq81i]}, {key: service.env, values: ["{A: Zq81j}", "{A: b}"]}]}
`

func TestUnnamedSecrets_areMaskedAndRecovered(t *testing.T) {
	t.Parallel()
	p := parseText(t, withUnnamedSecrets)
	saved := string(profile.Marshal(p))
	if document := saved + string(must.Get(json.Marshal(p))(t)); strings.Contains(document, "Zq81") {
		t.Errorf("a secret is in %s", document)
	}

	incomplete := strings.Replace(withUnnamedSecrets, "load:", "unknown:", 1)
	if got := parseText(t, saved).Recovered(profile.Source{Data: []byte(incomplete)}); !reflect.DeepEqual(got, p) {
		t.Errorf("recovered as\n%s", profile.MarshalWithSecrets(got))
	}
}

func TestDifferentMaskedValues_areNeverEqual(t *testing.T) {
	t.Parallel()
	saved := profile.Marshal(parseText(t, withUnnamedSecrets))
	for value, key := range map[string]string{"Zq81a": "setup.command.2", "Zq81b": "service.command.1", "Zq81d": "service.env.HOOK", "Zq81e": "service.env.PAT"} {
		other := parseText(t, strings.Replace(withUnnamedSecrets, value, "Other99", 1))
		if profile.Equivalent(saved, profile.Marshal(other)) || profile.Equivalent([]byte(withUnnamedSecrets), profile.Marshal(other)) {
			t.Errorf("a directory can be resumed with another %s", key)
		}

		completed, unknown := parseText(t, string(saved)).CompletedBy(other)
		if !slices.Equal(unknown, []string{key}) || !reflect.DeepEqual(completed, other) {
			t.Errorf("another %s: unknown keys %q, and the baseline runs with\n%s", key, unknown, profile.MarshalWithSecrets(completed))
		}
		if completed, unknown = parseText(t, withUnnamedSecrets).CompletedBy(other); len(unknown) > 0 || reflect.DeepEqual(completed, other) {
			t.Errorf("a baseline with an unmasked %s has lost it", key)
		}
	}
}

func TestRedactDocument(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"rate: 40 # per second\r\nenv: {A: '{{amqp}}', PAT: Zq81}\r\n": "rate: 40 # per second\r\nenv: {A: '{{amqp}}', PAT: xxxxx}\r\n",
		"\"DB_PASSWORD\": \"two words\"\n# OLD_PASSWORD: word\n":       "\"DB_PASSWORD\": \"xxxxx\"\n# OLD_PASSWORD: xxxxx\n",
		"PAT: Zq81: a\n": "PAT: xxxxx\n",
		"command:\n  - --password\n  - word\n  - up\n":    "command:\n  - --password\n  - xxxxx\n  - up\n",
		"\tDB_PASSWORD: \"word\nHOOK: http://host/word\n": "\tDB_PASSWORD: \"xxxxx\nHOOK: http://host/xxxxx\n",
	} {
		if got := secret.Untagged(profile.RedactDocument(text)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	for end := range len(withUnnamedSecrets) { // most of these are invalid
		if got := profile.RedactDocument(withUnnamedSecrets[:end] + "\n" + withSecrets); strings.Contains(got, "Zq81") || strings.Contains(got, "hunter2") {
			t.Fatalf("a secret is in\n%s", got)
		}
	}
}
