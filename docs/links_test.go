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
	// page matches the whole path of a page of the manual, with its anchor if it has one.
	page = regexp.MustCompile(`\b(docs/[a-z./-]+\.(md|yml|json)|(examples|profiles|results)/[a-zA-Z/-]+\.md)\b(#[a-z0-9_-]+)?`)
)

// textExtensions are those of the files that may name a page: the manual, and the source of
// spillway, its profiles and its examples.
var textExtensions = []string{"", ".go", ".java", ".md", ".properties", ".py", ".sh", ".sql", ".tmpl", ".ts", ".yaml", ".yml"}

// anchors returns the names that GitHub gives to the headings of a page.
func anchors(text string) (names []string) {
	for _, h := range heading.FindAllStringSubmatch(text, -1) {
		names = append(names, strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return names
}

// TestEveryLinkLeadsSomewhere checks the links in pages, and the pages and anchors that code,
// profiles, examples and scripts name.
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
		if entry.IsDir() || !slices.Contains(textExtensions, filepath.Ext(path)) {
			return nil
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if bytes.Contains(data, []byte("docs/")) || bytes.Contains(data, []byte(".md")) { // few files match, and the regexp is slow
			for _, name := range page.FindAllString(string(data), -1) {
				checkTarget(t, headings, path, filepath.Join("..", name))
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

// checkLink follows a page's link.
func checkLink(t *testing.T, headings map[string][]string, from, to string) {
	t.Helper()
	if strings.Contains(to, "://") || strings.HasPrefix(to, "mailto:") {
		return
	}
	if strings.HasPrefix(to, "#") {
		checkTarget(t, headings, from, from+to)
		return
	}
	checkTarget(t, headings, from, filepath.Join(filepath.Dir(from), to))
}

// checkTarget checks that a path exists, and the heading of its anchor if it has one. Headings are
// cached by page path.
func checkTarget(t *testing.T, headings map[string][]string, from, to string) {
	t.Helper()
	path, anchor, _ := strings.Cut(to, "#")
	info, err := os.Stat(path)
	if err != nil {
		t.Errorf("%s refers to %s, which does not exist", from, to)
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
		t.Errorf("%s refers to %s, and there is no such heading", from, to)
	}
}
