package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestOtherSystems_declareEveryName parses the files that Linux does not compile. They must use no
// Linux-only names, and give each type the methods that it has on Linux. A cross build finds more,
// but takes a minute: `GOOS=darwin go build ./cmd/spillway`.
func TestOtherSystems_declareEveryName(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../internal/*/*_other.go")
	deeper, deeperErr := filepath.Glob("../../internal/*/*/*_other.go")
	if files = append(files, deeper...); err != nil || deeperErr != nil || len(files) == 0 {
		t.Fatalf("no files to look at: %v, %v", err, deeperErr)
	}
	for i, file := range files {
		files[i] = filepath.Dir(file)
	}
	slices.Sort(files)
	for _, dir := range slices.Compact(files) {
		here, there := namesOn(t, "linux", dir), namesOn(t, "darwin", dir)
		for name, where := range there.used {
			if !there.declared[name] && types.Universe.Lookup(name) == nil {
				t.Errorf("%s uses %s, which is there on Linux only", where, name)
			}
		}
		for _, method := range slices.Sorted(maps.Keys(here.declared)) {
			if ofType, name, is := strings.Cut(method, "."); is && ast.IsExported(name) && there.declared[ofType] && !there.has(ofType, name) {
				t.Errorf("%s: %s is there on Linux only", dir, method)
			}
		}
	}
}

// names holds the identifiers of one package on one operating system.
type names struct {
	declared map[string]bool     // "Type.Method" for methods
	embedded map[string][]string // the package's types embedded in each type, whose methods are promoted
	used     map[string]string   // not declared in the file that uses them, with that file's path
}

func (n *names) has(ofType, method string) bool {
	return n.declared[ofType+"."+method] || slices.ContainsFunc(n.embedded[ofType], func(inner string) bool { return n.has(inner, method) })
}

func namesOn(t *testing.T, system, dir string) names {
	t.Helper()
	context := build.Default
	context.GOOS, context.CgoEnabled = system, false
	found := must.Get(context.ImportDir(dir, 0))(t)
	n := names{declared: map[string]bool{}, embedded: map[string][]string{}, used: map[string]string{}}
	for _, name := range found.GoFiles {
		path := filepath.Join(dir, name)
		file := must.Get(parser.ParseFile(token.NewFileSet(), path, nil, 0))(t)
		imported := map[string]bool{}
		for _, i := range file.Imports {
			parts := strings.Split(strings.Trim(i.Path.Value, `"`), "/")
			if last := parts[len(parts)-1]; len(parts) > 1 && strings.HasPrefix(last, "v") && strings.Trim(last, "v0123456789") == "" {
				parts = parts[:len(parts)-1]
			}
			imported[strings.TrimSuffix(strings.TrimSuffix(parts[len(parts)-1], "-go"), ".go")] = true
			if i.Name != nil {
				imported[i.Name.Name] = true
			}
		}
		for _, d := range file.Decls {
			n.declare(d)
		}
		for _, u := range file.Unresolved {
			if !imported[u.Name] {
				n.used[u.Name] = path
			}
		}
	}
	return n
}

func (n *names) declare(d ast.Decl) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		name := d.Name.Name
		if d.Recv != nil {
			of := d.Recv.List[0].Type
			if pointer, is := of.(*ast.StarExpr); is {
				of = pointer.X
			}
			name = types.ExprString(of) + "." + name
		}
		n.declared[name] = true
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				n.declared[spec.Name.Name] = true
				switch of := spec.Type.(type) {
				case *ast.StructType:
					n.members(spec.Name.Name, of.Fields.List)
				case *ast.InterfaceType:
					n.members(spec.Name.Name, of.Methods.List)
				}
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					n.declared[name.Name] = true
				}
			}
		}
	}
}

func (n *names) members(outer string, fields []*ast.Field) {
	for _, f := range fields {
		for _, name := range f.Names {
			n.declared[outer+"."+name.Name] = true
		}
		if len(f.Names) == 0 {
			n.embedded[outer] = append(n.embedded[outer], strings.TrimPrefix(types.ExprString(f.Type), "*"))
		}
	}
}
