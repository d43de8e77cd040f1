package api

import (
	"archive/zip"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	modulePath = "spillway"
	// entrySuffix follows the package path in the name of a zip entry, as in the files of apidiff
	// -m -w.
	entrySuffix = ".x"
)

// loadModule type-checks the public packages of the tree in dir. overlay replaces files.
func loadModule(t *testing.T, dir string, overlay map[string][]byte) *apidiff.Module {
	t.Helper()
	cfg := &packages.Config{Context: t.Context(), Dir: dir, Overlay: overlay, Mode: packages.NeedName | packages.NeedTypes}
	loaded, err := packages.Load(cfg, "./loadgen/...", "./workers/...", "./profiles/...", "./grafana/...")
	check(t, err)
	slices.SortFunc(loaded, func(a, b *packages.Package) int { return strings.Compare(a.PkgPath, b.PkgPath) })
	module := &apidiff.Module{Path: modulePath}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("load %s: %v", p.PkgPath, p.Errors)
		}
		module.Packages = append(module.Packages, p.Types)
	}
	return module
}

func writeModule(t *testing.T, release string, module *apidiff.Module) {
	t.Helper()
	var data strings.Builder
	archive := zip.NewWriter(&data)
	for _, p := range module.Packages {
		entry, err := archive.Create(p.Path() + entrySuffix)
		check(t, err)
		check(t, gcexportdata.Write(entry, token.NewFileSet(), p)) // an empty file set keeps file paths out
	}
	check(t, archive.Close())
	writeFile(t, data.String(), "testdata", release, "api.zip")
}

func readModule(t *testing.T, release string) *apidiff.Module {
	t.Helper()
	archive, err := zip.OpenReader(filepath.Join("testdata", release, "api.zip"))
	check(t, err)
	defer func() { check(t, archive.Close()) }()
	module := &apidiff.Module{Path: modulePath}
	for _, file := range archive.File {
		entry, err := file.Open()
		check(t, err)
		p, err := gcexportdata.Read(entry, token.NewFileSet(), map[string]*types.Package{}, strings.TrimSuffix(file.Name, entrySuffix))
		check(t, err)
		check(t, entry.Close())
		module.Packages = append(module.Packages, p)
	}
	return module
}
