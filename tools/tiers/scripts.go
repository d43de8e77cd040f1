package main

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// readScripts returns the text of the Makefile and of the scripts in tools.
func readScripts(tree fs.FS) (string, error) {
	files, err := fs.Glob(tree, "tools/*.sh")
	if err != nil {
		return "", err
	}
	var all strings.Builder
	for _, file := range append(files, "Makefile") {
		text, err := fs.ReadFile(tree, file)
		if err != nil {
			return "", err
		}
		all.Write(text)
	}
	return all.String(), nil
}

// checkIsRun returns an error for a test that is run only if a script names it, and that none names.
func checkIsRun(tree fs.FS, t test, scripts string) error {
	switch t.tier {
	case nightly:
		if !selectsNightly(scripts, t) {
			return fmt.Errorf("%s in %s is %w: add it to the -run of a nightly target", t.name, t.file, errNoTier)
		}
	case ownModule:
		if command := "go test -C " + moduleOf(tree, t.file) + " "; !strings.Contains(scripts, command) {
			return fmt.Errorf("%s in %s is %w: no target has %q", t.name, t.file, errNoTier, command)
		}
	}
	return nil
}

// nightlyCommand matches a go test with the tag nightly. Its groups are the pattern for top-level
// tests, and the package.
var nightlyCommand = regexp.MustCompile(`go test .*-tags \S*nightly .*-run '?([^'/ ]+).* \./(\S+)`)

func selectsNightly(scripts string, t test) bool {
	for _, command := range nightlyCommand.FindAllStringSubmatch(scripts, -1) {
		matches, _ := regexp.MatchString(command[1], t.name) // an invalid pattern selects nothing
		if matches && command[2] == path.Dir(t.file) {
			return true
		}
	}
	return false
}
