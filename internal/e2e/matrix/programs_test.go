//go:build all

package matrix

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

// A program is in a directory of testdata. Without a schema, it creates its tables.
type program struct{ directory, command, schema string }

var programs = map[string]program{
	"styles":     {"styles", "matrix/styles", "styles/schema.sql"},
	"asyncpg":    {"python", "python3 matrix/python/with_asyncpg.py", "styles/schema.sql"},
	"django":     {"python", "python3 matrix/python/with_django.py", ""},
	"sqlalchemy": {"python", "python3 matrix/python/with_sqlalchemy.py", ""},
	"hibernate":  {"java", "java -cp matrix/java/target/classes:matrix/java/target/dependency/* Shop", ""},
	"typeorm":    {"node", "node matrix/node/typeorm.js", ""},
	"prisma":     {"node", "node matrix/node/prisma.js", "node/prisma.sql"},
}

// prebuilt replaces the commands of the examples that tools/examples.sh does not build.
var prebuilt = map[string]string{"inventory": "matrix/inventory", "inventory-python": "env PYTHONPATH=matrix/python python3 matrix/inventory.py"}

// A workshop builds services beside the examples of tools/examples.sh, and writes their profiles.
type workshop struct {
	repository, testdata, witness string
	dir                           string // in which the services are built and started

	building sync.Mutex // one at a time, since they share directories
	built    map[string]bool
}

func newWorkshop(t *testing.T) *workshop {
	t.Helper()
	w := &workshop{witness: programtest.Build(t, "./testdata/witness"), built: map[string]bool{}}
	w.repository, w.testdata = must.Get(filepath.Abs("../../.."))(t), must.Get(filepath.Abs("testdata"))(t)
	w.dir = cmp.Or(os.Getenv("SPILLWAY_TEST_EXAMPLES"), filepath.Join(w.repository, "bin", "frameworks"))
	must.Do(t, os.MkdirAll(w.dir, 0o755))
	return w
}

// build builds a program, unless it is up to date.
func (w *workshop) build(t *testing.T, name string) {
	t.Helper()
	w.building.Lock()
	defer w.building.Unlock()
	cmd := exec.Command(filepath.Join(w.repository, "tools", "examples.sh"), "build", name)
	if p, ours := programs[name]; ours || prebuilt[name] != "" {
		cmd = exec.Command(filepath.Join(w.testdata, "build.sh"), cmp.Or(p.directory, name), filepath.Join(w.dir, "matrix"))
	}
	if !w.built[name] {
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v\n%s", name, err, output)
		}
	}
	w.built[name] = true
}

// profile returns the profile of a suite, in which the witness starts the service.
func (w *workshop) profile(t *testing.T, s suite, records, drain string) object {
	t.Helper()
	var message, service, setup object
	dir := ""
	command := append([]string{w.witness}, strings.Fields(programs[s.program].command+prebuilt[s.program])...)
	if p, ours := programs[s.program]; ours {
		message, setup = object{"routing_key": "orders", "body": filepath.Join(w.testdata, "order.json")}, object{}
		service = object{"queue": "orders", "env": object{"AMQP_URL": "{{amqp}}", "DATABASE_URL": "{{postgres}}", "JDBC_URL": "{{jdbc}}"}}
		command = append(command, cmp.Or(s.argument, s.name))
		if p.schema != "" {
			setup["sql"] = []string{filepath.Join(w.testdata, p.schema)}
		}
	} else {
		message, service, setup = w.example(t, s.program)
		if s.body != "" {
			message["body"] = filepath.Join(w.testdata, s.body)
		}
		if len(command) == 1 {
			dir = filepath.Join("examples", s.program)
			for _, word := range service["command"].([]any) {
				command = append(command, word.(string))
			}
		}
	}
	env := service["env"].(object)
	env["TRUTH"], env["TRUTH_DATABASE"], env["RECORDS"] = s.truth, "{{postgres}}", records
	env["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" // for a quick start
	if s.env != "" {
		env["DEFECT"] = s.env
	}
	service = object{"dir": dir, "command": command, "env": env, "queue": service["queue"]}
	if s.writes {
		service["writes"] = object{"effects": strings.Fields(s.effects), "ignore": strings.Fields(s.ignore)}
	}
	load := object{"rate": 30, "duration": "4s"}
	if s.aggregates {
		load["aggregates"] = object{"versions": 8, "open": 1}
	}
	return object{
		"name": s.name, "seed": 1, "message": message, "service": service, "setup": setup,
		"load": load, "drain": object{"timeout": drain},
	}
}

// example returns parts of an example's profile, with absolute paths.
func (w *workshop) example(t *testing.T, name string) (message, service, setup object) {
	t.Helper()
	dir := filepath.Join(w.repository, "examples", name)
	var p struct{ Message, Service, Setup object }
	must.Do(t, yaml.Unmarshal(must.Get(os.ReadFile(filepath.Join(dir, "spillway.yaml")))(t), &p))
	p.Message["body"], p.Setup["sql"] = filepath.Join(dir, p.Message["body"].(string)), []string{filepath.Join(dir, "schema.sql")}
	if file, ok := p.Setup["definitions"].(string); ok {
		p.Setup["definitions"] = filepath.Join(dir, file)
	}
	delete(p.Service, "build") // the workshop has built it
	return p.Message, p.Service, p.Setup
}
