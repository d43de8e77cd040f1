package docs_test

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// readIndex returns, for each page, the sections of the index that link to it. The
// paths of the pages are relative to the repository.
func readIndex(t *testing.T) map[string][]string {
	t.Helper()
	index := string(must.Get(os.ReadFile("README.md"))(t))
	sectionsOf := map[string][]string{}
	section := ""
	for line := range strings.Lines(index) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			section = strings.TrimSpace(title)
		}
		for _, to := range link.FindAllStringSubmatch(line, -1) {
			name := path.Join("docs", to[1])
			sectionsOf[name] = append(sectionsOf[name], section)
		}
	}
	return sectionsOf
}

func TestIndex_listsEveryPageOnceUnderItsFolder(t *testing.T) {
	t.Parallel()
	const elsewhere = "Elsewhere in the repository"
	sectionOfFolder := map[string]string{
		"docs":           elsewhere,
		"docs/guides":    "Guides",
		"docs/reference": "Reference",
		"docs/design":    "Design",
		".":              elsewhere,
		"examples":       elsewhere,
		"profiles":       elsewhere,
		"results":        elsewhere,
	}
	sectionsOf := readIndex(t)
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "examples/README.md", "profiles/README.md", "results/README.md"} {
		for _, name := range must.Get(fs.Glob(os.DirFS(".."), pattern))(t) {
			if name == "README.md" || name == "docs/README.md" {
				continue
			}
			want := []string{sectionOfFolder[path.Dir(name)]}
			if !slices.Equal(sectionsOf[name], want) {
				t.Errorf("docs/README.md lists %s under %q, want %q", name, sectionsOf[name], want)
			}
		}
	}
}
