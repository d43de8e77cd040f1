package validate_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

var update = flag.Bool("update", false, "rewrite docs/reference/findings.md")

const (
	internalDir  = ".."
	findingsPage = "../../docs/reference/findings.md"
)

// TestFindingsPageIsTheCommittedOne checks the catalogue against the code that emits findings, and
// docs/reference/findings.md against the catalogue.
func TestFindingsPageIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	listed := map[string]entry{}
	for _, s := range catalogue {
		for _, e := range s.entries {
			if _, twice := listed[e.code]; twice {
				t.Errorf("the catalogue lists %s twice", e.code)
			}
			listed[e.code] = e
		}
	}
	emitted := map[string]bool{}
	for _, found := range emissions(t) {
		emitted[found.code] = true
		switch e, ok := listed[found.code]; {
		case !ok:
			t.Errorf("%s emits the finding %s; add it to catalogue_test.go", found.file, found.code)
		case !strings.Contains(e.severity, found.severity):
			t.Errorf("%s emits %s as %s, but the catalogue has %s", found.file, found.code, found.severity, e.severity)
		}
	}
	for code := range listed {
		if !emitted[code] {
			t.Errorf("the catalogue lists %s, which nothing emits", code)
		}
	}

	want := renderPage()
	if *update {
		must.Do(t, os.WriteFile(findingsPage, []byte(want), 0o644))
	}
	if got := must.Get(os.ReadFile(findingsPage))(t); string(got) != want {
		t.Error("docs/reference/findings.md differs from the catalogue; run `go test ./internal/validate -update`")
	}
}

func renderPage() string {
	var b strings.Builder
	b.WriteString(pageHead)
	for _, s := range catalogue {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| code | severity | meaning | remedy |\n|---|---|---|---|\n", s.title, s.intro)
		byCode := func(a, b entry) int { return strings.Compare(a.code, b.code) }
		for _, e := range slices.SortedFunc(slices.Values(s.entries), byCode) {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", e.code, e.severity, e.meaning, e.remedy)
		}
	}
	return b.String()
}

// emission is a place in the source that emits a finding.
type emission struct {
	file, code string
	severity   string // "" if it is decided elsewhere
}

// severityOf maps the methods of verdict.Findings to the severity that they record.
var severityOf = map[string]string{
	"Broken": "error", "Invalid": "error", "HostIssue": "error", "Missed": "error", "Cause": "error",
	"Warn": "warning", "Info": "info",
}

var codeLiteral = regexp.MustCompile(`^"([a-z][a-z0-9-]*)"$`)

// emissions finds the finding codes in the non-test sources under internal.
func emissions(t *testing.T) (all []emission) {
	t.Helper()
	files := parseSources(t)
	constants := codeConstants(files)
	for name, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			candidates, severity := codeExprs(name, n)
			for _, expr := range candidates {
				if code := codeOf(expr, constants); code != "" {
					all = append(all, emission{"internal/" + name, code, severity})
					break
				}
			}
			return true
		})
	}
	return all
}

// codeExprs returns the expressions of a node that may be the code of an emitted finding.
func codeExprs(file string, n ast.Node) (candidates []ast.Expr, severity string) {
	switch n := n.(type) {
	case *ast.CallExpr:
		name := nameOf(n.Fun)
		if severity, ok := severityOf[name]; ok && len(n.Args) > 1 {
			return n.Args[:1], severity
		}
		// Callbacks through which the parts of a run report findings.
		if _, local := n.Fun.(*ast.Ident); local && (name == "found" || name == "add" || name == "addFinding") && (strings.HasPrefix(file, "run/") || strings.HasPrefix(file, "traffic/") || strings.HasPrefix(file, "observe/host/")) {
			return n.Args, ""
		}
	case *ast.KeyValueExpr: // of a result.Finding literal
		if nameOf(n.Key) == "Code" {
			return []ast.Expr{n.Value}, ""
		}
	case *ast.ReturnStmt: // of guaranteeCode
		if file == "run/judge.go" {
			return n.Results, ""
		}
	case *ast.SelectorExpr: // in the tables of diagnoses
		if strings.HasPrefix(file, "validate/diagnosis/") || strings.HasPrefix(file, "traffic/requests/") {
			return []ast.Expr{n}, ""
		}
	}
	return nil, ""
}

// codeOf returns the code that a string literal or a constant stands for, or "".
func codeOf(expr ast.Expr, constants map[string]string) string {
	if literal, ok := expr.(*ast.BasicLit); ok {
		if match := codeLiteral.FindStringSubmatch(literal.Value); match != nil {
			return match[1]
		}
	}
	return constants[nameOf(expr)]
}

// codeConstants returns the values of the constants whose names start with Code.
func codeConstants(files map[string]*ast.File) map[string]string {
	constants := map[string]string{}
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 && strings.HasPrefix(spec.Names[0].Name, "Code") {
				constants[spec.Names[0].Name] = codeOf(spec.Values[0], nil)
			}
			return true
		})
	}
	return constants
}

// nameOf returns the unqualified name of an identifier or a selector, or "".
func nameOf(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.Ident:
		return expr.Name
	case *ast.SelectorExpr:
		return expr.Sel.Name
	default:
		return ""
	}
}

// parseSources returns the non-test Go files by their path under internal.
func parseSources(t *testing.T) map[string]*ast.File {
	t.Helper()
	files := map[string]*ast.File{}
	must.Do(t, fs.WalkDir(os.DirFS(internalDir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == "testdata" || d.Name() == "node_modules":
			return fs.SkipDir
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
			files[name], err = parser.ParseFile(token.NewFileSet(), filepath.Join(internalDir, name), nil, parser.SkipObjectResolution)
		}
		return err
	}))
	return files
}
