//go:build linux && servers

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/observe/trace/tracetest"
	"spillway/internal/testutil/must"
)

// planted is a user's service with a secret in every input.
type planted struct {
	secrets map[string]string // by input
	args    []string          // of a run
	env     []string
	crash   string // a file that ends one of its processes, once it exists
}

// leakyWrapper prints its environment and arguments. The first process that finds the file $CRASH
// exits with a secret as its last output.
const leakyWrapper = `#!/bin/sh
env; echo "$@"; cat "$0.encoded"
case "$LITERAL_DB$SECRET_KEY_BASE$STRIPE_KEY$SENTRY_DSN$GITHUB_PAT$HOOK" in *xxxxx*) exit 9 ;; esac
if [ "$1" = migrate ]; then exit 0; fi
if [ -n "$CRASH" ] && mkdir "$CRASH.taken" 2>/dev/null; then
	until [ -e "$CRASH" ]; do sleep 0.1; done
	printf '%s' "$AMQP_URL $DATABASE_URL $LICENCE"; exit 1
fi
exec "$(dirname "$0")/service"
`

func plantSecrets(t *testing.T, s shared) *planted {
	t.Helper()
	p := &planted{secrets: map[string]string{}, crash: filepath.Join(t.TempDir(), "crash")}
	plant := func(input string) string {
		p.secrets[input] = "s3cr3t/" + input + "+é&x"
		return p.secrets[input]
	}
	inURL := func(input string) string { return url.QueryEscape(plant(input)) }
	for input, address := range map[string]string{"broker": s.uri, "database": s.postgres} {
		p.secrets[input], _ = must.Get(url.Parse(address))(t).User.Password()
	}
	p.args = inventoryExample(t,
		change{"definitions.json", "{", `{"users": [{"name": "app", "password": "` + plant("user") + `"}], "parameters": [{"component": "shovel", "name": "s", ` +
			`"value": {"src-uri": "amqp://app:` + inURL("shovel") + `@mq"}}],`},
		change{"schema.sql", "CREATE TABLE", "-- psql postgres://app:" + inURL("sql") + "@db\nCREATE TABLE"})
	wrapper := filepath.Join(filepath.Dir(p.args[1]), "wrapper")
	must.Do(t, os.WriteFile(wrapper, []byte(leakyWrapper), 0o755))
	must.Do(t, os.WriteFile(wrapper+".encoded", []byte(inURL("env")+"\n"), 0o600))
	asYAML := func(value any) string { return string(must.Get(json.Marshal(value))(t)) }
	p.args = slices.Concat(p.args[:2], set("load.rate=120", "load.duration=1s", "faults=[]", "service.count=2", "expect.busy_machine=true",
		"service.command="+asYAML([]string{wrapper, "--password", plant("argument"), "--token=" + inURL("flag")}),
		"setup.command="+asYAML([]string{wrapper, "migrate", "postgres://app:" + inURL("migration") + "@db"}),
		"message.headers="+asYAML(map[string]string{"authorization": "Bearer " + plant("header")}),
		"labels="+asYAML(map[string]string{"dsn": "postgres://app:" + inURL("label") + "@db"}),
		"service.env="+asYAML(map[string]string{
			"AMQP_URL": "{{amqp}}", "DATABASE_URL": "{{postgres}}", "JDBC": "{{jdbc}}", "MQ": "{{amqp_password}}", "DB": "{{postgres_password}}",
			"LICENCE": `{{env "LICENCE"}}`, "CRASH": `{{env "CRASH"}}`, "LITERAL_DB": "mysql://app:" + inURL("address") + "@db", "DB_PASSWORD": plant("variable"),
			"SECRET_KEY_BASE": plant("base"), "STRIPE_KEY": plant("key"), "SENTRY_DSN": "http://" + inURL("dsn") + "@host/1",
			"GITHUB_PAT": plant("unnamed"), "HOOK": "http://host/services/" + inURL("path"),
		})))
	p.env = append(s.env(), "LICENCE="+p.secrets["env"], "CRASH=")
	return p
}

// search fails for every secret in the outputs, plain or encoded.
func (p *planted) search(t *testing.T, outputs map[string]string) {
	t.Helper()
	for where, text := range outputs {
		for input, value := range p.secrets {
			core, _, _ := strings.Cut(value, "+") // encodings differ after it
			if strings.Contains(text, core) || strings.Contains(text, url.QueryEscape(core)) {
				t.Errorf("the secret of %s is in %s", input, where)
			}
		}
	}
}

func TestSecrets_redactedInAllOutputs(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	p, storage, collector := plantSecrets(t, s), newStorage(t), tracetest.Start(t)
	p.secrets["upload"], p.secrets["otlp"] = "s3cr3t-upload", "s3cr3t-otlp"
	dir := filepath.Join(t.TempDir(), "out")
	running := start(t, call{
		args: slices.Concat(p.args, []string{"-z", endless, "-o", dir, "--otlp", collector.URL}),
		env:  slices.Concat(p.env, []string{"CRASH=" + p.crash, "SPILLWAY_UPLOAD=" + storage.URL + "/run?sig=s3cr3t-upload", "OTEL_EXPORTER_OTLP_HEADERS=key=s3cr3t-otlp"}),
	})
	running.awaitValidSample()
	must.Do(t, os.WriteFile(p.crash, nil, 0o600))
	running.awaitOutput("exited unexpectedly")
	outputs := map[string]string{"the metrics": metricsPage(t, running)}
	running.signal(os.Interrupt)
	r := readRun(t, running.wait(), dir, 130)
	if text := r.finding(t, "service-ended"); strings.Count(text, "xxxxx") < 3 {
		t.Errorf("want the service's last words with three masks: %s", text)
	}
	outputs["the traces"] = fmt.Sprint(collector.Traces())
	maps.Copy(outputs, allOutputs(t, r))
	maps.Copy(outputs, storage.files(t))
	if log := outputs[filepath.Join(dir, "service-1.log")]; !strings.Contains(log, "LICENCE=xxxxx\n") {
		t.Errorf("the service's log lacks its masked environment:\n%s", log)
	}

	must.Do(t, os.Remove(p.crash+".taken"))
	early := spillway(t, call{args: slices.Concat(p.args, set("service.count=1"), []string{"-o", filepath.Join(t.TempDir(), "out")}), env: append(p.env, "CRASH="+p.crash)})
	if early.code != 6 {
		t.Errorf("a service that ends at once: exit %d, want 6", early.code)
	}
	outputs["the error of an early end"] = early.output()
	for _, args := range [][]string{
		{"report", dir, "--format", "markdown"}, slices.Concat([]string{"profile", "show"}, p.args[1:]), slices.Concat(p.args, []string{"--set", "nonsense=a://b:" + p.secrets["upload"] + "@c"}),
	} {
		outputs[strings.Join(args[:2], " ")] = spillway(t, call{args: args, env: p.env}).output()
	}
	p.search(t, outputs)
}
