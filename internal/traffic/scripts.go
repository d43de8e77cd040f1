package traffic

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"spillway/internal/postgres/migration"
	"spillway/internal/profile"
)

// scriptFiles returns the entries of setup.sql and setup.seed.
func scriptFiles(p *profile.Profile) (files []namedFile) {
	for i := range p.Setup.SQL {
		files = append(files, namedFile{fmt.Sprintf("setup.sql.%d", i), &p.Setup.SQL[i]})
	}
	for i := range p.Setup.Seed {
		files = append(files, namedFile{fmt.Sprintf("setup.seed.%d", i), &p.Setup.Seed[i]})
	}
	return files
}

// readScript reads a file or a directory of SQL. The checksum of a directory covers the names
// and contents of the files that run.
func readScript(path string) (File, error) {
	script, err := migration.Read(path)
	if err != nil {
		return File{path: path}, err
	}
	r := File{path: path, script: script, reread: readScript}
	var listing []byte
	for _, f := range script.Files {
		sum, masked := originalSum(f.Data)
		r.SHA256 = sum
		r.isReducedCopy = r.isReducedCopy || masked
		listing = fmt.Appendf(listing, "%s  %s\n", sum, f.Name)
	}
	if script.IsDir {
		r.SHA256 = checksum(listing)
	} else {
		r.text = script.Files[0].Data
	}
	return r, nil
}

// maskedNote ends a stored copy whose passwords are masked. It gives the checksums of the original
// and of the masked text, so that the copy counts as the original unless it is edited.
const maskedNote = "\n-- spillway masked the passwords in this copy. Original: sha256:%s Copy: sha256:%s\n"

var maskedNotePattern = regexp.MustCompile(fmt.Sprintf(maskedNote, "([0-9a-f]{64})", "([0-9a-f]{64})") + "$")

// originalSum returns the checksum of SQL, or that of the original if it is a masked copy.
func originalSum(data []byte) (sum string, masked bool) {
	const tail = 512 // bytes; longer than maskedNote
	if bytes.Contains(data[max(0, len(data)-tail):], []byte("-- spillway masked")) {
		text := bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")) // git may have converted the line endings
		m := maskedNotePattern.FindSubmatch(text[max(0, len(text)-tail):])
		if len(m) == 3 && checksum(text[:len(text)-len(m[0])]) == string(m[2]) {
			return string(m[1]), true
		}
	}
	return checksum(data), false
}

// keptScript returns the files of a script, by name, as they are stored with a run: with their
// passwords masked.
func keptScript(script *migration.Script) map[string][]byte {
	files := make(map[string][]byte, len(script.Files))
	for _, f := range script.Files {
		files[f.Name] = f.Data
		if masked := migration.MaskPasswords(f.Data); masked != nil {
			files[f.Name] = fmt.Appendf(masked, maskedNote, checksum(f.Data), checksum(masked))
		}
	}
	return files
}

var addsRows = regexp.MustCompile(`(?i)\b(?:insert\s+into|from\s+stdin)\b`)

// hasRowsOrPasswords reports whether the file is SQL with more than a schema. Its copy has the passwords masked,
// but a weak one could be guessed from that copy and the checksum of the original.
func (f *File) hasRowsOrPasswords() bool {
	return f.script != nil && (f.isReducedCopy || slices.ContainsFunc(f.script.Files, func(sql migration.File) bool {
		return addsRows.Match(sql.Data) || migration.MaskPasswords(sql.Data) != nil
	}))
}

// Script returns the parsed script of an entry of setup.sql or setup.seed.
func (fs Files) Script(name string) *migration.Script { return fs[name].script }

// checkOneDatabase reports scripts that connect to different databases.
func (fs Files) checkOneDatabase(p *profile.Profile, report func(path, message string)) {
	first := ""
	for _, f := range scriptFiles(p) {
		switch script := fs.Script(*f.name); {
		case script == nil, script.Database == "", script.Database == first:
		case first == "":
			first = script.Database
		default:
			report(f.key, fmt.Sprintf("%s: connects to %q, and an earlier file to %q: %v", profile.Printable(*f.name), script.Database, first, migration.ErrTwoDatabases))
		}
	}
}
