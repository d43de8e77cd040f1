package docs_test

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// readIndex returns the groups of the README's index in their order, and for each page the groups
// that link to it. A row with an empty first cell continues the group above.
func readIndex(t *testing.T) (groups []string, groupsOf map[string][]string) {
	t.Helper()
	_, table, found := strings.Cut(string(must.Get(os.ReadFile("../README.md"))(t)), "| group | pages |\n|---|---|\n")
	if !found {
		t.Fatal("the README has no index")
	}
	table, _, _ = strings.Cut(table, "\n\n")
	groupsOf = map[string][]string{}
	for row := range strings.Lines(table) {
		cell, pages, _ := strings.Cut(strings.TrimPrefix(row, "|"), "|")
		if name := strings.TrimSpace(cell); name != "" || groups == nil {
			groups = append(groups, name)
		}
		for _, to := range link.FindAllStringSubmatch(pages, -1) {
			groupsOf[to[1]] = append(groupsOf[to[1]], groups[len(groups)-1])
		}
	}
	return groups, groupsOf
}

func TestIndex_hasEveryPageInOneGroup(t *testing.T) {
	t.Parallel()
	groups, groupsOf := readIndex(t)
	if want := []string{"Start", "How to", "Reference", "Background"}; !slices.Equal(groups, want) {
		t.Errorf("the groups are %q, want %q", groups, want)
	}
	for _, pattern := range []string{"*.md", "docs/*/*.md", "examples/README.md", "results/README.md"} {
		for _, page := range must.Get(fs.Glob(os.DirFS(".."), pattern))(t) {
			if page != "README.md" && len(groupsOf[page]) != 1 {
				t.Errorf("the README's index has %s in %q, want one group", page, groupsOf[page])
			}
		}
	}
}
