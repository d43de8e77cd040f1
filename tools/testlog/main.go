// Command testlog keeps a log of finished tests for tools/test.sh, so that a later `go test` can run
// only the others.
//
//	testlog print LOG [-v]          prints `go test -json` as go test would, and adds to the log
//	testlog left LOG PACKAGE...     prints the import paths of the packages that have tests left
//	testlog exec LOG BINARY ARG...  for go test -exec: runs the tests that are left
//	testlog slowest LOG             prints the slowest packages and tests
//
// It runs in the module's root, except for exec, which runs in the package's directory.
package main

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
)

var errUsage = errors.New("usage: testlog print|left|exec|slowest LOG [ARG...]")

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "testlog:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errUsage
	}
	file, err := os.OpenFile(args[1], os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	command := args[0]
	args = args[2:]
	if command == "print" {
		return printEvents(os.Stdin, os.Stdout, file, slices.Contains(args, "-v"))
	}
	log, err := readLog(file)
	switch {
	case err != nil:
		return err
	case command == "left":
		return printLeft(os.Stdout, log, args)
	case command == "exec" && len(args) > 0:
		return execLeft(log, args)
	case command == "slowest":
		printSlowest(os.Stdout, log)
		return nil
	default:
		return errUsage
	}
}

func printLeft(out io.Writer, log []event, packages []string) error {
	for _, pkg := range packages {
		_, dir, _ := strings.Cut(pkg, "/")
		again, err := shortened(os.DirFS(dir))
		if err != nil {
			return err
		}
		if _, left := finished(log, pkg, again); left {
			fmt.Fprintln(out, pkg)
		}
	}
	return nil
}

func execLeft(log []event, command []string) error {
	info, err := buildinfo.ReadFile(command[0])
	if err != nil {
		return err
	}
	again, err := shortened(os.DirFS("."))
	if err != nil {
		return err
	}
	if names, _ := finished(log, strings.TrimSuffix(info.Path, ".test"), again); len(names) > 0 {
		command = slices.Insert(command, 1, "-test.skip="+pattern(names))
	}
	return syscall.Exec(command[0], command, os.Environ())
}
