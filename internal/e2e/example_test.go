//go:build servers

package e2e

import (
	"encoding/json"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
)

const exampleDir = "examples/inventory"

// variantsFile has alternative behaviours of the example service, selected by its first argument: defects seen in
// production, and other ways to report finished work. Users copy the example, so it has no switches itself.
const variantsFile = "internal/e2e/testdata/inventory/variants.go"

// exampleBinary builds the example service with its variants, once for all tests. A function that variantsFile
// also declares gets the suffix AsShipped, so the compiler checks that the two still fit.
var exampleBinary = sync.OnceValues(func() (binary string, err error) {
	positions := token.NewFileSet()
	sources, _ := filepath.Glob(filepath.Join(suite.repository, exampleDir, "*.go")) // the pattern is valid
	files := map[string]string{}
	isDeclared := map[string]bool{}
	for _, source := range append([]string{filepath.Join(suite.repository, variantsFile)}, sources...) {
		file, err := parser.ParseFile(positions, source, nil, parser.SkipObjectResolution)
		if err != nil {
			return "", err
		}

		for _, declaration := range file.Decls {
			if f, isFunc := declaration.(*ast.FuncDecl); isFunc && f.Recv == nil {
				if isDeclared[f.Name.Name] {
					f.Name.Name += "AsShipped"
				}
				isDeclared[f.Name.Name] = true
			}
		}

		var text strings.Builder
		if err := format.Node(&text, positions, file); err != nil {
			return "", err
		}
		files[exampleDir+"/"+filepath.Base(source)] = text.String()
	}
	return buildChanged("service", exampleDir, ".", files)
})

// buildChanged builds a program with some source files replaced by an overlay (go help build,
// -overlay), so the tree is not modified.
func buildChanged(name, tree, program string, files map[string]string) (binary string, err error) {
	binary = filepath.Join(suite.scratch, name)
	dir := binary + "-files"
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	replaced := map[string]string{}
	for file, text := range files {
		changed := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(changed, []byte(text), 0o600); err != nil {
			return "", err
		}
		replaced[filepath.Join(suite.repository, file)] = changed
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		return "", err
	}
	return binary, build(filepath.Join(suite.repository, tree), program, binary, "-overlay="+list)
}

// change is a text replacement in a file of the example.
type change struct{ file, from, to string }

// exampleQueries is a service.done for the examples with a table of reservations. In place of their
// service.writes, it lets a single run count duplicates, and spares a drill its reference runs.
const exampleQueries = `{sql: "select message_id, processed_at from processed_messages where processed_at >= $1", ` +
	`effects: "select message_id, count(*) from reservations group by message_id"}`

var (
	// byQueries has the settings that put exampleQueries into the profile of an example.
	byQueries = []string{"service.writes={}", "service.done=" + exampleQueries}
	// withQueries does that in the file of the inventory example, and asShipped undoes it.
	withQueries = change{"spillway.yaml", "writes: {effects: [reservations, stock.reserved]}", "done: " + exampleQueries}
	asShipped   = change{withQueries.file, withQueries.to, withQueries.from}
)

// inventoryExample copies the example's directory, applies withQueries and the changes, links the
// binary into it, and returns the arguments that run it.
func inventoryExample(t *testing.T, changes ...change) []string {
	t.Helper()
	binary := must.Get(exampleBinary())(t)
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS(filepath.Join(suite.repository, exampleDir))))
	for _, c := range append([]change{withQueries}, changes...) {
		path := filepath.Join(dir, c.file)
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), c.from) {
			t.Fatalf("%s has no %q: %v", c.file, c.from, err)
		}
		must.Do(t, os.WriteFile(path, []byte(strings.Replace(string(text), c.from, c.to, 1)), 0o644))
	}
	service := filepath.Join(dir, "service")
	must.Do(t, os.Symlink(binary, service))
	return append([]string{"run", filepath.Join(dir, "spillway.yaml"), "-r", "100", "-z", "6s"}, set("service.command=["+service+"]", "drain.timeout=60s")...)
}

// withVariant returns args with the service's variant selected.
func withVariant(name string, args []string) []string {
	service := filepath.Join(filepath.Dir(args[1]), "service")
	return append(args, set("service.command=["+service+", "+name+"]")...)
}

// badOrders makes one order in four invalid, with a count of 0.
var badOrders = change{"order.json", "{{int 1 5}}", "{{int 0 3}}"}

// someParked lets a run with badOrders pass without a fault.
const someParked = "thresholds=[messages.parked<=150]"

// These shorten the wait for messages that never come; see runUntilIdle.
const (
	awaitLoss  = "drain.timeout=10s"
	awaitStall = "drain.timeout=7s" // its idle time exceeds result.StallTime
)
