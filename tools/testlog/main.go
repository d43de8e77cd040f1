// Command testlog prints the output of `go test -json` for tools/test.sh, and keeps a log of how long
// each test took.
//
//	testlog print LOG [-v]   prints `go test -json` as go test would, and adds to the log
//	testlog slowest LOG      prints the slowest packages and tests
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

var errUsage = errors.New("usage: testlog print|slowest LOG [-v]")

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
	switch args[0] {
	case "print":
		return printEvents(os.Stdin, os.Stdout, file, slices.Contains(args[2:], "-v"))
	case "slowest":
		log, err := readLog(file)
		if err != nil {
			return err
		}
		printSlowest(os.Stdout, log)
		return nil
	default:
		return errUsage
	}
}
