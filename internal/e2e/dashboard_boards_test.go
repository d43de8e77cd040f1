//go:build servers

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// lastScrape is the maximum delay of a run's final values after its end.
const lastScrape = 10 * time.Second

// boards are the dashboards as Grafana reads them, by title.
func boards(t *testing.T) map[string]board {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(suite.repository, "grafana", "dashboards", "*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no dashboards: %v", err)
	}
	all := map[string]board{}
	for _, file := range files {
		text := must.Get(os.ReadFile(file))(t)
		var b board
		must.Do(t, json.Unmarshal(text, &b))
		b.open = b.Panels
		for _, row := range b.open {
			b.Panels = append(slices.Clip(b.Panels), row.Panels...)
		}
		all[b.Title] = b
	}
	return all
}

type board struct {
	Title       string
	Time        struct{ From string }
	Panels      []boardPanel // also those of collapsed rows
	open        []boardPanel
	Annotations struct{ List []struct{ Expr string } }
	Templating  struct {
		List []struct{ Name, Type, Query string }
	}
}

type boardPanel struct {
	Title, TimeFrom string
	MaxDataPoints   int
	GridPos         struct{ W int }
	Panels          []boardPanel // of a collapsed row
	Targets         []struct {
		Expr, LegendFormat string
		Instant            bool
	}
}

// unsmoothedStorm matches the queries that have a result only for a run of an earlier release; see
// checkEarlierRelease.
var unsmoothedStorm = regexp.MustCompile(`_retry_storm_per_second.* (and|unless) on \(\)`)

// query returns a panel's first query.
func (b board) query(t *testing.T, panel string) string {
	t.Helper()
	return b.panel(t, panel).Targets[0].Expr
}

func (b board) panel(t *testing.T, title string) boardPanel {
	t.Helper()
	for _, p := range b.Panels {
		if p.Title == title && len(p.Targets) > 0 { // a row may have the same title
			return p
		}
	}
	t.Fatalf("%s has no panel %q", b.Title, title)
	return boardPanel{}
}
