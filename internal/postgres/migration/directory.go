package migration

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
)

// maxEntries limits the number of files and subdirectories that are scanned.
const maxEntries = 20_000

var (
	errNoSQL          = errors.New("has no .sql file that a supported tool would apply; name the directory that holds the migrations, or run the tool with setup.command")
	errTooManyEntries = fmt.Errorf("has more than %d entries; name the directory that holds the migrations", maxEntries)
	errTooLarge       = fmt.Errorf("has more than %d MiB of SQL; load large data with setup.command", maxBytes>>20)
	errNotSQL         = errors.New("is a migration that is not plain SQL; run the tool with setup.command")
	errNotRegular     = errors.New("is not a regular file; move it out of the directory")

	// notSQLMigrationName matches the file name of a migration that is not plain SQL, such as 002_seed.go,
	// V2__Seed.java or 003_data.sql.gz.
	notSQLMigrationName = regexp.MustCompile(`^(?:\d+[_-]|[VBR][\d._]*__).*\.(?:go|java|kt|scala|js|ts|py|rb|php|cs|sh|sql\.gz)$`)
)

// directory is a migration directory that is being read.
type directory struct {
	root    string
	script  *Script
	data    map[string][]byte // contents of the files read so far
	bytes   int               // total size of data, limited by maxBytes
	entries int               // directory entries seen so far, limited by maxEntries
}

func readDir(root string) (*Script, error) {
	d := &directory{root: root, script: &Script{IsDir: true}, data: map[string][]byte{}}
	names, err := d.migrations()
	if err != nil {
		return nil, err
	}
	var problems []error
	for _, name := range names {
		data, err := d.read(name)
		if err != nil {
			return nil, err
		}
		f := File{Name: name, Data: data}
		if !isPerMigrationCallback(name) || !slices.ContainsFunc(d.script.Files, func(listed File) bool { return listed.Name == name }) {
			d.script.Files = append(d.script.Files, f)
		}
		if problems = append(problems, d.script.parse(f)...); len(problems) >= maxProblems {
			break
		}
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return d.script, nil
}

// migrations detects the directory's tool, and returns the files to apply in that tool's order.
func (d *directory) migrations() ([]string, error) {
	names, subdirs, err := d.list(".")
	if err != nil {
		return nil, err
	}
	if d.script.tool, err = d.detectTool(names); err != nil {
		return nil, err
	}
	for ; d.script.tool == flyway && len(subdirs) > 0; subdirs = subdirs[1:] { // only Flyway searches subdirectories
		subdirNames, nestedDirs, err := d.list(subdirs[0])
		if err != nil {
			return nil, err
		}
		names = append(names, subdirNames...)
		subdirs = append(subdirs, nestedDirs...)
	}
	ordered, err := order(d.script.tool, slices.Clone(names))
	if err == nil && len(ordered) == 0 {
		err = errNoSQL
	}
	used := make(map[string]bool, len(ordered))
	for _, name := range ordered {
		used[name] = true
	}
	for _, name := range names {
		if !used[name] && !isDownFile(path.Base(name)) {
			d.script.omitted.add(omitUnappliedFile, position{file: name})
		}
	}
	return ordered, err
}

// list returns the SQL files and the subdirectories of one directory, sorted, without hidden ones.
func (d *directory) list(dir string) (names, subdirs []string, err error) {
	entries, err := d.readEntries(dir)
	for _, entry := range entries {
		switch name := path.Join(dir, entry.Name()); {
		case strings.HasPrefix(entry.Name(), "."):
		case entry.IsDir():
			subdirs = append(subdirs, name)
		case notSQLMigrationName.MatchString(entry.Name()) && !strings.HasSuffix(name, "_test.go"):
			return nil, nil, inFile(name, errNotSQL)
		case strings.EqualFold(path.Ext(name), ".sql"):
			names = append(names, name)
		}
	}
	slices.Sort(names)
	slices.Sort(subdirs)
	return names, subdirs, err
}

func (d *directory) readEntries(dir string) ([]fs.DirEntry, error) {
	f, err := os.Open(filepath.Join(d.root, dir))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	entries, err := f.ReadDir(maxEntries + 1)
	if d.entries += len(entries); d.entries > maxEntries {
		return nil, errTooManyEntries
	}
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return entries, err
}

// detectTool returns the migration tool that a directory's top-level SQL files were written for. If
// there are none, or only Flyway callbacks, it assumes Flyway, the only tool that looks for
// migrations in subdirectories.
func (d *directory) detectTool(names []string) (tool, error) {
	found := plain
	firstFile := ""
	for _, name := range names {
		t, err := d.toolOf(name)
		switch {
		case err != nil:
			return "", err
		case t == plain, t == found:
		case found == plain:
			found = t
			firstFile = name
		default:
			return "", fmt.Errorf("%s is for %s, but %s is for %s; keep the migrations of each tool in a directory of their own", firstFile, found, name, t)
		}
	}
	if !slices.ContainsFunc(names, func(name string) bool { return !flywayCallback.MatchString(name) }) {
		return flyway, nil
	}
	return found, nil
}

// toolOf detects a file's tool from its name, or from an Up annotation before its first statement.
func (d *directory) toolOf(name string) (tool, error) {
	byName := toolByName(name)
	if byName == flyway || isDownFile(name) {
		return byName, nil
	}
	data, err := d.read(name)
	if err != nil {
		return "", err
	}
	for s := newScanner(decode(data)); ; {
		it, _ := s.next() // the error is reported when the file is parsed
		if it.kind != itemAnnotation {
			return byName, nil
		}
		if t := parseAnnotation(it.text).tool; t != "" {
			return t, nil
		}
	}
}

func (d *directory) read(name string) ([]byte, error) {
	if data, cached := d.data[name]; cached {
		return data, nil
	}
	file := filepath.Join(d.root, name)
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, inFile(name, errNotRegular)
	}
	data, err := textfile.ReadFile(file, maxBytes)
	if err != nil {
		return nil, inFile(name, err)
	}
	if d.bytes += len(data); d.bytes > maxBytes {
		return nil, errTooLarge
	}
	d.data[name] = data
	return data, nil
}
