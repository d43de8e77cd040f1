package document

import (
	"errors"
	"net/url"
	"os"
	"path/filepath"

	"spillway/internal/result"
)

// Folder is where an answer is stored. It links the answer's page to the pages of its runs.
type Folder struct {
	Dir     string // the directories of runs are relative to it
	PageDir string // where the page will be saved
}

// Path returns the path of a file or a directory that the answer names.
func (f Folder) Path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(f.Dir, name)
}

// Href returns the relative URL of a file that the answer names, or "" if there is no such file.
func (f Folder) Href(name string) string {
	target, targetErr := filepath.Abs(f.Path(name))
	base, baseErr := filepath.Abs(f.PageDir)
	path, relErr := filepath.Rel(base, target)
	_, statErr := os.Stat(target)
	if errors.Join(targetErr, baseErr, relErr, statErr) != nil {
		return ""
	}
	return "./" + (&url.URL{Path: filepath.ToSlash(path)}).EscapedPath() // "./" prevents a colon from being read as a scheme
}

// RunHref returns the relative URL of a run's page, or "" if it has none.
func (f Folder) RunHref(dir string) string {
	if dir == "" {
		return ""
	}
	return f.Href(filepath.Join(dir, result.FileReport))
}

// Runs returns a cell that names the directories of runs, with links to the pages that exist.
func (f Folder) Runs(dirs ...string) Cell {
	var c Cell
	for _, dir := range nonEmpty(dirs) {
		c.Links = append(c.Links, Link{dir, f.RunHref(dir)})
	}
	return c
}
