package grafana_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestReleasedPanelsKeepTheirIDs protects saved links to one panel. The file has board, id, type and title.
func TestReleasedPanelsKeepTheirIDs(t *testing.T) {
	t.Parallel()
	type panel struct {
		ID          int
		Type, Title string
		Panels      []panel
	}
	present := map[string]bool{}
	for name, text := range files(t) {
		var board panel
		must.Do(t, json.Unmarshal(text, &board))
		for _, top := range board.Panels {
			for _, p := range append(top.Panels, top) {
				present[fmt.Sprintf("%s\t%d\t%s\t%s\n", name, p.ID, p.Type, p.Title)] = true
			}
		}
	}
	for line := range strings.Lines(string(must.Get(os.ReadFile("testdata/released-panels.tsv"))(t))) {
		if !present[line] {
			t.Errorf("the released panel %q is gone, or has another id; if it was only renamed, change its title in the file", line)
		}
	}
}
