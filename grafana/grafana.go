// Package grafana returns spillway's dashboards. They are the committed files of grafana/dashboards,
// which the module grafana/generator writes.
package grafana

import (
	"fmt"

	"spillway/grafana/dashboards"
)

// Files returns the JSON of the dashboards by file name.
func Files() (map[string][]byte, error) {
	entries, err := dashboards.Files.ReadDir(".")
	if err != nil {
		return nil, fmt.Errorf("list the dashboards: %w", err)
	}
	files := make(map[string][]byte)
	for _, entry := range entries {
		text, err := dashboards.Files.ReadFile(entry.Name())
		if err != nil {
			return nil, fmt.Errorf("read dashboard %s: %w", entry.Name(), err)
		}
		files[entry.Name()] = text
	}
	return files, nil
}
