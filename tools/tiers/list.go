package main

import (
	"errors"
	"fmt"
	"go/build"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// tiers are in ascending order. All but the first are build tags.
var tiers = []string{"untagged", "servers", "full", "long", nightly}

const (
	nightly = "nightly"
	// ownModule is the tier of a test in a nested module, which the Makefile runs by its directory.
	ownModule = "module"
)

var errNoTier = errors.New("in no tier")

type test struct {
	tier, file, name string
}

// listTests returns the tests in the order of their files. The error names each one that nothing
// would run.
func listTests(tree fs.FS) ([]test, error) {
	files, err := findTestFiles(tree)
	if err != nil {
		return nil, err
	}
	scripts, err := readScripts(tree)
	if err != nil {
		return nil, err
	}
	var tests []test
	var problems []error
	for _, file := range files {
		found, err := readTests(tree, file)
		problems = append(problems, err)
		for _, t := range found {
			problems = append(problems, checkIsRun(tree, t, scripts))
		}
		tests = append(tests, found...)
	}
	return tests, errors.Join(problems...)
}

func findTestFiles(tree fs.FS) (files []string, err error) {
	err = fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isIgnored(file):
			return fs.SkipDir
		case strings.HasSuffix(file, "_test.go"):
			files = append(files, file)
		}
		return nil
	})
	return files, err
}

// isIgnored reports whether a directory has data, build output or other people's code.
func isIgnored(dir string) bool {
	name := path.Base(dir)
	isHidden := dir != "." && strings.HasPrefix(name, ".")
	return isHidden || slices.Contains([]string{"testdata", "node_modules"}, name) || slices.Contains([]string{"bin", "results"}, dir)
}

// testFunction relies on gofmt, which starts a function in the first column. TestMain takes another type.
var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\((?:\w* ?\*testing\.[TF])?\)`)

func readTests(tree fs.FS, file string) ([]test, error) {
	tier, err := tierOf(tree, file)
	if err != nil {
		return nil, err
	}
	source, err := fs.ReadFile(tree, file)
	if err != nil {
		return nil, err
	}
	var tests []test
	for _, match := range testFunction.FindAllSubmatch(source, -1) {
		tests = append(tests, test{tier: tier, file: file, name: string(match[1])})
	}
	return tests, nil
}

// tierOf returns the lowest tier that compiles a file on Linux. All higher ones must compile it too.
func tierOf(tree fs.FS, file string) (string, error) {
	context := build.Default
	context.GOOS = "linux"
	context.JoinPath = path.Join
	context.OpenFile = func(name string) (io.ReadCloser, error) { return tree.Open(name) }
	lowest := ""
	for i, tier := range tiers {
		context.BuildTags = tiers[1 : i+1]
		matches, err := context.MatchFile(path.Split(file))
		switch {
		case err != nil:
			return "", err
		case matches && lowest == "":
			lowest = tier
		case !matches && lowest != "":
			return "", fmt.Errorf("%s is %w: the tag %s excludes it, but a tier may only add tests", file, errNoTier, tier)
		}
	}
	switch {
	case lowest == "":
		return "", fmt.Errorf("%s is %w: give it no build tag, or one of %s", file, errNoTier, strings.Join(tiers[1:], ", "))
	case moduleOf(tree, file) == ".":
		return lowest, nil
	case lowest != tiers[0]:
		return "", fmt.Errorf("%s is %w: the tests of a nested module run without tags", file, errNoTier)
	default:
		return ownModule, nil
	}
}

// moduleOf returns the directory of the go.mod to which a file belongs.
func moduleOf(tree fs.FS, file string) string {
	dir := path.Dir(file)
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := fs.Stat(tree, path.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}
