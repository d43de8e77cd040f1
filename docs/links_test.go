package docs_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

var (
	link      = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInSlug = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	page      = regexp.MustCompile(`\bdocs/[a-z./-]+\.(md|yml|json)\b`)
)

// anchors returns the names that GitHub gives to the headings of a page.
func anchors(text string) (names []string) {
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		names = append(names, strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return names
}

// TestEveryLinkLeadsSomewhere checks the links in pages, and the page names in code, profiles and
// scripts.
func TestEveryLinkLeadsSomewhere(t *testing.T) {
	t.Parallel()
	seen, headings := 0, map[string][]string{}
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // other tests create and delete results concurrently
			return nil
		}
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", ".venv", "node_modules", "bin"}, entry.Name()) {
			return fs.SkipDir
		}
		if entry.IsDir() || !slices.Contains([]string{".md", ".go", ".yaml", ".yml", ".sh", ""}, filepath.Ext(path)) {
			return nil
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if bytes.Contains(data, []byte("docs/")) { // few files match, and the regexp is slow
			for _, name := range page.FindAllString(string(data), -1) {
				if _, err := os.Stat(filepath.Join("..", name)); err != nil {
					t.Errorf("%s names %s, which does not exist", path, name)
				}
			}
		}
		if filepath.Ext(path) != ".md" {
			return nil
		}
		for _, to := range link.FindAllStringSubmatch(string(data), -1) {
			seen++
			checkLink(t, headings, path, to[1])
		}
		return nil
	})
	if err != nil || seen == 0 {
		t.Fatalf("%d links were looked at: %v", seen, err)
	}
}

// checkLink follows a page's link. Headings are cached by page path.
func checkLink(t *testing.T, headings map[string][]string, from, to string) {
	t.Helper()
	if strings.Contains(to, "://") || strings.HasPrefix(to, "mailto:") {
		return
	}
	path := from
	name, anchor, _ := strings.Cut(to, "#")
	if name != "" {
		path = filepath.Join(filepath.Dir(from), name)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Errorf("%s links to %s, which does not exist", from, to)
		return
	}
	if anchor == "" || info.IsDir() {
		return
	}
	if _, read := headings[path]; !read {
		data := must.Get(os.ReadFile(path))(t)
		headings[path] = anchors(string(data))
	}
	if !slices.Contains(headings[path], anchor) {
		t.Errorf("%s links to %s, and there is no such heading", from, to)
	}
}
