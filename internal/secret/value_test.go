package secret

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestConceal(t *testing.T) {
	t.Parallel()
	for role, rows := range map[Role]map[string]string{
		Variable: {
			"ghp_Zq81":                           "xxxxx",
			"hunter2":                            "xxxxx",
			"Summer#2024":                        "xxxxx",
			"1234567890123456":                   "xxxxx",
			"-Xmx512m":                           "xxxxx",
			"http://host/services/T0/Zq81":       "http://host/xxxxx",
			"https://host:8443/topic":            "https://host:8443/xxxxx",
			"http://host?key=word":               "http://host?xxxxx",
			"redis://Zq81@host":                  "redis://xxxxx@host",
			"mysql://app:word@db/app":            "mysql://app:xxxxx@db/xxxxx",
			"jdbc:sqlserver://db;k=Zq81":         "jdbc:sqlserver://db;xxxxx",
			"{{dependency}}/hook/Zq81":           "{{dependency}}xxxxx",
			`http://h:{{port}}/Zq81/{{env "A"}}`: `http://h:{{port}}/xxxxx{{env "A"}}`,
		},
		Argument: {
			"PAT=two Zq81":                   "PAT=xxxxx",
			"-pZq81":                         "-pxxxxx",
			"mysql -u app -p 'Zq 81' <a.sql": "mysql -u app -p xxxxx <a.sql",
			"curl -u app:Zq81 host":          "curl -u xxxxx host",
			"--env=PAT=Zq81":                 "--env=PAT=xxxxx",
			`cd a && A=1 B="Zq 81" ./run`:    "cd a && A=1 B=xxxxx ./run",
			"--hook=http://host/Zq81":        "--hook=http://host/xxxxx",
		},
		Text: {"see http://host/a?key=Zq81 first": "see http://host/xxxxx first"},
	} {
		for text, want := range rows {
			if got := Untagged(Conceal(role, "", text)); got != want {
				t.Errorf("%s: got %s, want %s", text, got, want)
			}
		}
	}
}

func TestConceal_keepsHarmlessValues(t *testing.T) {
	t.Parallel()
	for role, texts := range map[Role][]string{
		Variable: {
			"", "16", "-0.5", "1h30m", "256MiB", "75%", "100,200", "true", "INFO", "Production", "order.created.v2", "order.#", "en_US.UTF-8", "127.0.0.1:6379",
			"./data/Run81.db", "/opt/python3.15/{{instance}}", "{{amqp}}", "910{{instance}}", "{{postgres}}?sslmode=disable", "{{dependency}}/v1/charges",
			"http://db81.internal:80/", "amqp://{{amqp_user}}:{{amqp_password}}@{{amqp_host}}:{{amqp_port}}/{{vhost}}",
		},
		Argument: {"python3", "-Xmx512m", "PREFETCH=16", "--name=Run81", "-port=8080", "mkdir -p build/bin && docker run -p 127.0.0.1:{{port}}:80 -t app:v1.2 -w /srv/App81"},
		Text:     {"Run81", "A=Run81", "http://127.0.0.1:{{port}}/v1/orders/{{id}}?mode=fast"},
	} {
		for _, text := range texts {
			if got := Conceal(role, "", text); got != text {
				t.Errorf("%s became %s", text, got)
			}
		}
	}
}

func TestConceal_masksTheValueOfAShortOption(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{"-p": "xxxxx", "-a": "xxxxx", "-m": "Zq81", "-prefix": "Zq81"} {
		if got := Untagged(Conceal(Argument, flag, "Zq81")); got != want {
			t.Errorf("after %s: got %s, want %s", flag, got, want)
		}
	}
}

func TestConceal_masksDrawnTokens(t *testing.T) {
	t.Parallel()
	random := rand.NewChaCha8([32]byte{1})
	for range 50 {
		data := make([]byte, 16)
		must.Get(random.Read(data))(t)
		uuid := fmt.Sprintf("%x-%x-%x-%x-%x", data[:4], data[4:6], data[6:8], data[8:10], data[10:])
		for _, token := range []string{hex.EncodeToString(data), base64.StdEncoding.EncodeToString(data), base64.RawURLEncoding.EncodeToString(data), uuid} {
			for _, form := range []string{"%s", "Bearer %s", "https://host/a/%s", "{{dependency}}?k=%s"} {
				text := fmt.Sprintf(form, token)
				masked := Conceal(Variable, "A", text)
				if strings.Contains(masked, token) || Conceal(Variable, "A", masked) != masked || Conceal(Variable, "A", text+"a") == masked {
					t.Errorf("%s became %s", text, masked)
				}

				var set Set
				set.ScanConcealed(Variable, "A", text)
				if log := set.RedactForeign("got " + token); strings.Contains(log, token) {
					t.Errorf("with %s, the log has %s", text, log)
				}
			}
		}
	}
}

func TestReadOrCreateKey_keepsOnePrivateKey(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "spillway", "mask.key")
	read := func(path string) string { return string(must.Get(readOrCreateKey(path))(t)) }
	if key := read(path); len(key) < 26 || read(path) != key || read(path+"2") == key {
		t.Errorf("keys %q, %q and, in another file, %q", key, read(path), read(path+"2"))
	}
	if mode := must.Get(os.Stat(path))(t).Mode(); mode != 0o600 {
		t.Errorf("mode %v, want 0600", mode)
	}
}
