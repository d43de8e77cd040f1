// Command generator defines spillway's dashboards as code, with the Grafana Foundation SDK, and
// writes grafana/dashboards/*.json from them: `make dashboards`. A test checks that the JSON is
// current. It is a module of its own, so that spillway does not depend on the SDK.
//
// A board is a list of rows, a row is a list of panels, and a panel is a value with its queries.
// board.go and panel.go convert them to the SDK's types, and most other files define one board.
//
// A dashboard exported from Grafana is thousands of lines that cannot be reviewed, and its queries
// go stale when metrics are renamed. The cost of code is that a change needs Go and `make
// dashboards`.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

// outputDir is relative to this module, in which the command and its tests run.
const outputDir = "../dashboards"

func main() {
	if err := writeFiles(); err != nil {
		fmt.Fprintln(os.Stderr, "generator:", err)
		os.Exit(1)
	}
}

func writeFiles() error {
	files, err := generate()
	if err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(outputDir, name), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// generate returns the JSON of the dashboards by file name.
func generate() (map[string][]byte, error) {
	files := make(map[string][]byte)
	for _, b := range []board{overview(), retryStorm(), inboxAndDatabase(), broker(), sideBySide()} {
		built, err := b.build()
		if err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", b.file, err)
		}
		text, err := json.MarshalIndent(built, "", "  ")
		if err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", b.file, err)
		}
		files[b.file+".json"] = append(text, '\n')
	}
	return files, nil
}
