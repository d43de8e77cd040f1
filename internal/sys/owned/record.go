package owned

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/sys/fspath"
	"spillway/internal/sys/wholefile"
)

// FileRecord has a checksum and a name on each line, as sha256sum prints them.
const FileRecord = prefix + "sums"

// record maps the names of files to their checksums.
type record map[string]string

// Record notes that spillway wrote the present content of these files.
func (d Dir) Record(names ...string) {
	d.updateRecord(names, d.checksumOf)
}

// Refresh is Record for a file that the record already has.
func (d Dir) Refresh(name string) {
	if _, isRecorded := d.readRecord()[name]; isRecorded {
		d.Record(name)
	}
}

// Forget removes files from the record. A command that is killed while it writes them then leaves none that seems edited.
func (d Dir) Forget(names ...string) {
	d.updateRecord(names, func(string) string { return "" })
}

// updateRecord sets the checksums of files, and drops those without one. If the record cannot be written, it is removed,
// which also works on a full disk.
func (d Dir) updateRecord(names []string, sumOf func(name string) string) {
	before := d.readRecord()
	sums := maps.Clone(before)
	for _, name := range names {
		if sums[name] = sumOf(name); sums[name] == "" {
			delete(sums, name)
		}
	}
	if maps.Equal(sums, before) {
		return
	}

	var text []byte
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		text = fmt.Appendf(text, "%s  %s\n", sums[name], name)
	}
	path := filepath.Join(d.Path, FileRecord)
	if len(sums) == 0 || wholefile.Write(path, text) != nil {
		_ = os.Remove(path) // the files then get a backup when they are replaced
	}
}

// readRecord returns an empty record if there is none.
func (d Dir) readRecord() record {
	text, _ := os.ReadFile(filepath.Join(d.Path, FileRecord))
	sums := record{}
	for line := range strings.Lines(string(text)) {
		if sum, name, isEntry := strings.Cut(strings.TrimRight(line, "\r\n"), "  "); isEntry {
			sums[name] = sum
		}
	}
	return sums
}

func (d Dir) checksumOf(name string) string { return fspath.Checksum(filepath.Join(d.Path, name)) }
