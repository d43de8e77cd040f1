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

func TestIndex_startsWithTheReadingPath(t *testing.T) {
	t.Parallel()
	index := string(must.Get(os.ReadFile("README.md"))(t))
	guides := []string{"first-run.md", "tune.md", "plan.md", "service.md", "requests.md", "gate.md", "limits.md"}
	indexLinks := link.FindAllStringSubmatch(index, len(guides))
	nextPages := slices.Concat(guides[1:], []string{"../README.md"})
	for i, name := range guides {
		if got := indexLinks[i][1]; got != "guides/"+name {
			t.Errorf("link %d of the index is %s, want guides/%s", i+1, got, name)
		}
		text := string(must.Get(os.ReadFile("guides/" + name))(t))
		links := link.FindAllStringSubmatch(text, -1)
		if got := links[len(links)-1][1]; got != nextPages[i] {
			t.Errorf("the last link of %s is %s, want %s", name, got, nextPages[i])
		}
	}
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
