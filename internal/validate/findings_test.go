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
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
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

// severityOf maps the methods of validate.Findings to the severity that they record.
var severityOf = map[string]string{
	"Broken": "error", "Invalid": "error", "HostIssue": "error", "Missed": "error", "Cause": "error",
	"Warn": "warning", "WarnOf": "warning", "Info": "info",
}

// emissions finds the finding codes in the non-test sources under internal, apart from their table.
func emissions(t *testing.T) (all []emission) {
	t.Helper()
	files := parseSources(t)
	constants := codeConstants(files["result/codes.go"])
	for name, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if code := constants[n.Sel.Name]; code != "" {
					all = append(all, emission{name, code, ""})
				}
			case *ast.CallExpr:
				severity := severityOf[nameOf(n.Fun)]
				if severity == "" || len(n.Args) < 2 {
					break
				}
				if literal, ok := n.Args[0].(*ast.BasicLit); ok {
					t.Errorf("%s emits the finding %s; use a constant of result/codes.go", name, literal.Value)
				} else if code := constants[nameOf(n.Args[0])]; code != "" {
					all = append(all, emission{name, code, severity})
				}
			}
			return true
		})
	}
	return all
}

func TestCodes_haveTheKindOfTheirSection(t *testing.T) {
	t.Parallel()
	for i, kinds := range [][]result.Kind{
		{result.KindViolation}, {result.KindMiss}, {result.KindInvalidity}, {result.KindOwnLimit, result.KindInterference},
		{result.KindDiagnosis}, {result.KindObservation}, {result.KindRemark},
	} {
		var inTable, inPage []string
		for _, kind := range kinds {
			inTable = append(inTable, result.Codes[kind]...)
		}
		for _, e := range catalogue[i].entries {
			inPage = append(inPage, e.code)
		}
		slices.Sort(inTable)
		slices.Sort(inPage)
		if !slices.Equal(inTable, inPage) {
			t.Errorf("%s: result.Codes has %v, and the catalogue %v", catalogue[i].title, inTable, inPage)
		}
	}
}

// codeConstants returns the values of the string constants of a file.
func codeConstants(file *ast.File) map[string]string {
	constants := map[string]string{}
	for n := range ast.Preorder(file) {
		if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
			if literal, ok := spec.Values[0].(*ast.BasicLit); ok {
				constants[spec.Names[0].Name] = strings.Trim(literal.Value, `"`)
			}
		}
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
