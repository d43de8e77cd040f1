package secret_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

func TestMask(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ name, text, want string }{
		{"", "mysql://app:hunter2@db:3306/app", "mysql://app:xxxxx@db:3306/app"},
		{"", "--uri=nats://hunter2@a:4222,tls://hunter2@b", "--uri=nats://xxxxx@a:4222,tls://xxxxx@b"},
		{"", `{DB_PASSWORD: hunter2, N: 1, API_TOKEN: "a b"}`, `{DB_PASSWORD: xxxxx, N: 1, API_TOKEN: "xxxxx"}`},
		{"", "redis://:hunter2@cache", "redis://:xxxxx@cache"},
		{"", "postgres://app:a@b@db/app", "postgres://app:xxxxx@db/app"},
		{"", "postgres://app:ab/cd+e=@db/app", "postgres://app:xxxxx@db/app"},
		{"", "postgres://app:1234@db/app", "postgres://app:xxxxx@db/app"},
		{"", "amqp://a:one@h1,amqp://b:two@h2", "amqp://a:xxxxx@h1,amqp://b:xxxxx@h2"},
		{"", "app:hunter2@tcp(db:3306)/app", "app:xxxxx@tcp(db:3306)/app"},
		{"", "jdbc:postgresql://db/app?user=app&password=hunter2&ssl=true", "jdbc:postgresql://db/app?user=app&password=xxxxx&ssl=true"},
		{"", "host=db password='two words' user=app", "host=db password='xxxxx' user=app"},
		{"", "Server=db;Uid=app;Pwd=hunter2;", "Server=db;Uid=app;Pwd=xxxxx;"},
		{"", "https://s3/run?X-Amz-Signature=abc&sig=def", "https://s3/run?X-Amz-Signature=xxxxx&sig=xxxxx"},
		{"", "-Dspring.datasource.password=hunter2", "-Dspring.datasource.password=xxxxx"},
		{"", `{"db":{"password": "a\"b"},"user":"app"}`, `{"db":{"password": "xxxxx"},"user":"app"}`},
		{"", "CREATE ROLE app PASSWORD 'it''s';", "CREATE ROLE app PASSWORD 'xxxxx';"},
		{"", "migrate --db-password hunter2 up; seed --token 'two words'", "migrate --db-password xxxxx up; seed --token 'xxxxx'"},
		{"-H", "Authorization: Bearer abc", "Authorization: xxxxx"},
		{"-c", `curl -H 'X-Api-Key: abc' -H "X-Auth-Token:def" http://host`, `curl -H 'X-Api-Key: xxxxx' -H "X-Auth-Token:xxxxx" http://host`},
		{"DB_PASSWORD", "two words", "xxxxx"},
		{"RABBITMQ_PASS", "guest", "xxxxx"},
		{"Authorization", "Bearer abc", "xxxxx"},
		{"--api-key", "abc", "xxxxx"},
		{"SENTRY_DSN", "http://Zq81@host/1", "http://xxxxx@host/1"},
		{"", "sentry: https://Zq81@host:9000/sentry/42?timeout=1 failed", "sentry: https://xxxxx@host:9000/sentry/42?timeout=1 failed"},
		{"MAILER_DSN", "sendgrid+api://Zq81@default", "sendgrid+api://xxxxx@default"},
		{"", "https://Zq81Zq81Zq81Zq81@host/a.git", "https://xxxxx@host/a.git"},
		{"", "routing_key=a,password=hunter2", "routing_key=a,password=xxxxx"},
		{"TOKEN_URL", "https://app:hunter2@host/token", "https://app:xxxxx@host/token"},
		{"DB_PASSWORD2", "123456", "xxxxx"},
		{"ENCRYPTION_KEY", "changeme", "xxxxx"},
		{"TLS_KEY", "-----BEGIN PRIVATE KEY-----\nabc", "xxxxx"},
		{"GOOGLE_CREDENTIALS", `{"client":"Zq81"}`, "xxxxx"},
	} {
		if got := secret.Mask(row.name, row.text); got != row.want {
			t.Errorf("%s %s: got %s, want %s", row.name, row.text, got, row.want)
		}
	}
}

func TestMask_keepsOtherText(t *testing.T) {
	t.Parallel()
	for _, row := range [][2]string{
		{"", "http://host:8080/users/ann@example.org"}, {"", "amqp://guest@localhost:5672/"}, {"", "http://[::1]:80/@x"}, {"", "kafka+tls://app@host"},
		{"", "amqp://{{amqp_user}}:{{amqp_password}}@{{amqp_host}}"}, {"", `mysql://app:{{env "DB"}}@db`}, {"", `password={{env "DB"}}`},
		{"DB_PASSWORD", "{{postgres_password}}"}, {"DB_PASSWORD", ""}, {"TOKEN_TTL", "60"}, {"ROUTING_KEY", "orders"}, {"BYPASS", "1"}, {"PWD", "/srv"},
		{"VERIFY_SIGNATURE", "false"}, {"", "--use-token=True"}, {"", "psql --no-password --file a.sql"}, {"", "migrate --password-file secret.txt"},
		{"", "password: must not be empty"}, {"", "message.headers.x-api-key: is a list"}, {"", `curl -H 'Authorization: Bearer {{env "KEY"}}'`},
		{"", "http://guest@host:15672"}, {"", "postgres://a_long_name_of_a_user@db/1"}, {"MAX_TOKENS", "100000"}, {"TOKEN_BUCKET_RATE", "2.5"}, {"TOKEN_REFRESH", "15m"},
		{"PASSWORD_RESET_TIMEOUT", "259200"}, {"ORDERS_KEY", "order.created.v2"}, {"PRIMARY_KEY", "id"},
		{"EVENT_KEY", "OrderCreated"}, {"", "--vary service.env.TOKEN_REFRESH=15m,30m"}, {"JWT_KEY", "/etc/jwt/key"}, {"GOOGLE_CREDENTIALS", "Account1.json"},
		{"", "--password-file=secret.txt"}, {"", "retry.tokens.ratio=0.1"}, {"", `password authentication failed for user "app"`},
	} {
		if got := secret.Mask(row[0], row[1]); got != row[1] {
			t.Errorf("%s %s became %s", row[0], row[1], got)
		}
	}
}

func TestMask_byName(t *testing.T) {
	t.Parallel()
	const value = "Zq81LeakMe77"
	for want, names := range map[string]string{
		secret.Placeholder: `SECRET_KEY_BASE RAILS_MASTER_KEY DB_PASSWORD_PROD DB_PASSWORD2 DB_PASS_RO PGPASSWORD_2 GITHUB_TOKEN_RO ENCRYPTION_KEY JWT_SIGNING_KEY
			STRIPE_KEY STRIPE_KEY_LIVE APP_KEY APP_PREVIOUS_KEYS MASTERKEY APIKEY_EU COSMOS_PRIMARY_KEY KEY_DERIVATION_SALT VAULT_SECRET_ID stripeKey jwt.secret.current`,
		value: `ROUTING_KEY API_ROUTING_KEY ROUTING_KEY_ORDERS routingKey PARTITION_KEY Idempotency-Key x-dead-letter-routing-key CACHE_KEY_PREFIX VAPID_PUBLIC_KEY
			AWS_ACCESS_KEY_ID KAFKA_KEY_SERIALIZER TOKEN_TTL DB_PASSWORD_FILE PASSWORD_RESET_QUEUE PASSWORD_RESET_ROUTING_KEY password_encryption TOKENIZER KEYCLOAK_REALM PASSPORT_CLIENT
			key message.key service.done.key effect.key_format retry.tokens retry.tokens.over tls-key credentials`,
	} {
		for name := range strings.FieldsSeq(names) {
			if got := secret.Mask(name, value); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
			for _, form := range []string{"--set=%s=%s", "run --quiet --%s %s now", `{"a":"b","%s": "%s"}`, "{a: b, %s: %s}"} {
				if got, want := secret.Mask("", fmt.Sprintf(form, name, value)), fmt.Sprintf(form, name, want); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
	}
}

// encodings returns the forms in which libraries encode a value.
func encodings(value string) []string {
	quoted, _ := json.Marshal(value)
	var every strings.Builder
	for _, b := range []byte(value) {
		fmt.Fprintf(&every, "%%%02x", b)
	}
	inner := func(text string) string { return text[1 : len(text)-1] }
	return []string{
		value, url.QueryEscape(value), url.PathEscape(value), url.User(value).String(), every.String(),
		inner(string(quoted)), inner(fmt.Sprintf("%q", value)), inner(fmt.Sprintf("%+q", value)), strings.ReplaceAll(inner(string(quoted)), "/", `\/`),
	}
}

func TestLines_masksEveryEncodingAtEverySplit(t *testing.T) {
	t.Parallel()
	random, alphabet := rand.New(rand.NewPCG(1, 2)), []rune(`abcXYZ09 %+&/\"'@:<é€`)
	for range 300 {
		value := "k"
		for range 6 + random.IntN(10) {
			value += string(alphabet[random.IntN(len(alphabet))])
		}
		value += "k"
		var set secret.Set
		set.AddPrivate(value)
		for _, encoded := range encodings(value) {
			var out strings.Builder
			w, text := set.Lines(&out), "before\n["+encoded+"]"
			split := random.IntN(len(text))
			must.Get(w.Write([]byte(text[:split])))(t)
			must.Get(w.Write([]byte(text[split:])))(t)
			must.Do(t, w.Flush())
			if want := "before\n[xxxxx]"; out.String() != want {
				t.Fatalf("%q as %s: got %q, want %q", value, encoded, out.String(), want)
			}
		}
	}
}

func TestSet_masksOrdinaryWordsOnlyInForeignOutput(t *testing.T) {
	t.Parallel()
	var set secret.Set
	set.Add("postgres", "hunter2", "abc")
	set.AddPrivate("/home/ann")
	const text = "postgres hunter2 abc /home/ann\n"
	if got, want := set.Redact(text), "postgres xxxxx abc /home/ann\n"; got != want {
		t.Errorf("own message: got %q, want %q", got, want)
	}
	var out strings.Builder
	must.Get(set.Lines(&out).Write([]byte(text)))(t)
	if want := "xxxxx xxxxx abc xxxxx\n"; out.String() != want {
		t.Errorf("foreign output: got %q, want %q", out.String(), want)
	}
}

func TestScanEnvironment(t *testing.T) {
	t.Parallel()
	var set secret.Set
	set.ScanEnvironment([]string{
		"SPILLWAY_PASSWORD=first-1", "SPILLWAY_URI=amqp://u:second%2F2@h", "PGPASSWORD=third-3", "SPILLWAY_TOKEN=fourth-4",
		"OTEL_EXPORTER_OTLP_HEADERS=a=b,authorization=Bearer%20fifth-5", "SPILLWAY_OUT=results-6", "OTHER_PASSWORD=seventh-7",
	})
	got := set.Redact("first-1 second/2 third-3 fourth-4 fifth-5 results-6 seventh-7")
	if want := "xxxxx xxxxx xxxxx xxxxx xxxxx results-6 seventh-7"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSet_masksEachLineOfKey(t *testing.T) {
	t.Parallel()
	var set secret.Set
	set.AddPrivate("first line\r\nsecond line\r\n")
	var out strings.Builder
	must.Get(set.Lines(&out).Write([]byte("key: first line\nsecond line\n")))(t)
	if want := "key: xxxxx\nxxxxx\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestLines_truncationSplitsNoSecret(t *testing.T) {
	t.Parallel()
	var set secret.Set
	set.Add("hunter2")
	var out strings.Builder
	must.Get(set.Lines(&out).Write([]byte(strings.Repeat("hunter2", 400_000) + "\nnext\n")))(t)
	if got := strings.TrimLeft(out.String(), "x"); got != " (line truncated)\nnext\n" {
		t.Errorf("after the masks comes %.40q", got)
	}
}

func TestDocuments_keepsCode(t *testing.T) {
	t.Parallel()
	var set secret.Set
	set.Add("hunter2")
	var out strings.Builder
	must.Get(set.Documents(&out).Write([]byte("token=next();hunter2")))(t)
	if want := "token=next();xxxxx"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestRedactFile(t *testing.T) {
	t.Parallel()
	var set secret.Set
	set.Add("hunter2")
	path := filepath.Join(t.TempDir(), "postgres.log")
	must.Do(t, os.WriteFile(path, []byte("STATEMENT: CREATE ROLE a PASSWORD 'b'\nhunter2"), 0o600))
	must.Do(t, set.RedactFile(path))
	if got, want := string(must.Get(os.ReadFile(path))(t)), "STATEMENT: CREATE ROLE a PASSWORD 'xxxxx'\nxxxxx"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzLines(f *testing.F) {
	f.Add("a%2", `x\u00 %4 +\`)
	f.Add("pass word", "a://b:pass+word@c password='")
	f.Fuzz(func(t *testing.T, value, text string) {
		var set secret.Set
		set.Add(value)
		var out strings.Builder
		must.Get(set.Lines(&out).Write([]byte(text + " " + value + "\n")))(t)
		if len(value) >= 4 && !strings.ContainsAny(value, "x\r\n") && strings.Contains(out.String(), value) {
			t.Errorf("%q is in %q", value, out.String())
		}
	})
}

func BenchmarkLines(b *testing.B) {
	var set secret.Set
	set.Add("first-secret", "second-secret", "third-secret")
	line := []byte(`{"time":"2026-01-02T03:04:05+01:00","level":"INFO","msg":"handled","id":"20260102t030405-ab12-17","routing_key":"order.created"}` + "\n")
	w := set.Lines(io.Discard)
	b.SetBytes(int64(len(line)))
	for b.Loop() {
		_, _ = w.Write(line)
	}
}
