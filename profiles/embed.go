// Package profiles embeds spillway's built-in profiles and drills, so that `spillway run steady`
// works in any directory. They are ordinary profiles: `spillway profile show` prints one as a
// starting point for your own.
package profiles

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
)

// FS holds the built-in profiles as NAME.yaml, and the drills as drills/NAME.yaml.
//
//go:embed *.yaml drills/*.yaml
var FS embed.FS

// drillsDir holds the profiles that `spillway drill` runs.
const drillsDir = "drills/"

// ErrNotFound is returned for a name that is neither a file nor a built-in profile.
var ErrNotFound = errors.New("is neither a file nor a built-in profile")

const extension = ".yaml"

// maxBytes limits how much of a file is read. A line ending in UTF-16 shrinks to a quarter, so a file
// that is cut here is still longer than the 1 MiB that profile.Parse accepts.
const maxBytes = 5 << 20

// List returns the names of the built-in profiles, sorted.
func List() []string {
	return namesIn(".")
}

// Drills returns the names of the drills, sorted.
func Drills() []string { return namesIn(strings.TrimSuffix(drillsDir, "/")) }

func namesIn(dir string) []string {
	entries, _ := FS.ReadDir(dir) // an embedded directory is always readable
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, strings.TrimSuffix(e.Name(), extension))
		}
	}
	slices.Sort(names)
	return names
}

// DrillsOf returns the drills that name selects: the drill with that exact name, or else all drills
// with the prefix name + "-". For example, "reorder" selects one drill per order policy. If nothing
// matches, it returns name itself, for which Drill returns an error.
func DrillsOf(name string) []string {
	var family []string
	for _, drill := range Drills() {
		if drill == name {
			return []string{name}
		}
		if strings.HasPrefix(drill, name+"-") {
			family = append(family, drill)
		}
	}
	if len(family) == 0 {
		return []string{name}
	}
	return family
}

// ErrNoDrill is returned for an unknown drill name.
var ErrNoDrill = errors.New("is not a known drill")

// Drill returns the profile of a drill listed by Drills. Its error wraps ErrNoDrill.
func Drill(name string) (profile.Source, error) {
	path := drillsDir + name + extension
	data, err := FS.ReadFile(path)
	if err == nil {
		return profile.Source{Name: "profiles/" + path, Data: data}, nil
	}
	return profile.Source{}, unknownName(name, ErrNoDrill, Drills())
}

// unknownName wraps err with the closest known name, or with all of them if none is close.
func unknownName(name string, err error, known []string) error {
	if near := profile.Suggest(name, known); near != "" {
		return fmt.Errorf("%q %w; did you mean %q?", name, err, near)
	}
	return fmt.Errorf("%q %w (%s)", name, err, strings.Join(known, ", "))
}

// Get returns a built-in profile listed by List. Its error wraps ErrNotFound.
func Get(name string) (profile.Source, error) {
	data, err := FS.ReadFile(name + extension)
	if err != nil {
		return profile.Source{}, unknownName(name, ErrNotFound, List())
	}
	return profile.Source{Name: "profiles/" + name + extension, Data: data}, nil
}

// Resolve returns the profile that a command-line argument refers to: an existing file, or else a
// built-in profile, with or without the profiles/ prefix and the extension. Its error wraps
// ErrNotFound or the error from reading the file.
func Resolve(arg string) (profile.Source, error) {
	if info, err := os.Stat(arg); err == nil && !info.IsDir() {
		return readFile(arg)
	}
	source, err := Get(strings.TrimSuffix(strings.TrimPrefix(arg, "profiles/"), extension))
	if err != nil {
		return profile.Source{}, unknownName(arg, ErrNotFound, List())
	}
	return source, nil
}

func readFile(path string) (profile.Source, error) {
	f, err := os.Open(path)
	if err != nil {
		return profile.Source{}, err
	}
	defer func() { _ = f.Close() }() // read only: nothing to lose
	return Read(path, f)
}

// Read reads a profile from a reader and converts its text encoding if necessary. Validation errors
// refer to the profile by name.
func Read(name string, from io.Reader) (profile.Source, error) {
	data, err := io.ReadAll(io.LimitReader(from, maxBytes))
	text := textfile.Bytes(data)
	if err := cmp.Or(err, textfile.Check(text)); err != nil {
		return profile.Source{}, fmt.Errorf("read profile %s: %w", name, err)
	}
	return profile.Source{Name: name, Data: text}, nil
}
