// Command tiers lists the tests of the repository for tools/test.sh, a line each: tier, file and
// name, separated by tabs. It fails if a test is in no tier. It runs in the repository's root.
//
// A tier is a build tag, and runs with the tags of those before it. CONTRIBUTING.md has the table.
package main

import (
	"fmt"
	"os"
)

func main() {
	tests, err := listTests(os.DirFS("."))
	if err != nil {
		fmt.Fprintln(os.Stderr, "tiers:", err)
		os.Exit(1)
	}
	for _, t := range tests {
		fmt.Fprintf(os.Stdout, "%s\t%s\t%s\n", t.tier, t.file, t.name)
	}
}
