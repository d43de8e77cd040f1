package main

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// wholePackage stands for every test of a package.
const wholePackage = ""

// finished returns the tests and subtests of a package that need not run again, and whether any
// others are left. again names tests that must run again although they were not skipped.
func finished(log []event, pkg string, again []string) (names []string, left bool) {
	open := slices.Clone(again)
	passed := false
	var ended []string
	for _, e := range log {
		switch {
		case e.Package != pkg:
		case e.Test == "":
			passed = e.Action == "pass" // after a panic or a timeout, some tests have not run
		case e.Action == "skip":
			open = append(open, e.Test)
		default:
			ended = append(ended, e.Test)
		}
	}
	for _, name := range ended {
		if !slices.ContainsFunc(open, func(o string) bool { return within(o, name) }) &&
			!slices.ContainsFunc(again, func(a string) bool { return within(name, a) }) {
			names = append(names, name)
		}
	}
	// Without the subtests of finished tests, the pattern stays below the limit for an argument.
	outermost := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(names, func(parent string) bool { return parent != name && within(name, parent) })
	})
	return outermost, len(open) > 0 || !passed
}

// within reports whether name is the test parent, or one of its subtests.
func within(name, parent string) bool {
	return parent == wholePackage || name == parent || strings.HasPrefix(name, parent+"/")
}

// pattern returns the value of -skip that matches exactly these tests and their subtests.
func pattern(names []string) string {
	parts := make([]string, len(names))
	for i, name := range names {
		parts[i] = "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	}
	return strings.Join(parts, "|")
}

var (
	testFunction = regexp.MustCompile(`^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)
	usesShort    = regexp.MustCompile(`testing\.Short\(\)`)
	skips        = regexp.MustCompile(`^\s*\w+\.Skip`)
)

// shortened returns the tests in a directory that do less under -short without skipping, which
// leaves no trace in the log. If that happens outside a test function, it returns wholePackage.
func shortened(dir fs.FS) (tests []string, err error) {
	files, err := fs.Glob(dir, "*_test.go")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		text, err := fs.ReadFile(dir, file)
		if err != nil {
			return nil, err
		}
		lines := strings.Split(string(text)+"\n", "\n")
		test := wholePackage
		for i, line := range lines {
			if m := testFunction.FindStringSubmatch(line); m != nil {
				test = m[1]
			} else if line == "}" {
				test = wholePackage
			}
			if usesShort.MatchString(line) && !skips.MatchString(lines[i+1]) {
				tests = append(tests, test)
			}
		}
	}
	return tests, nil
}
