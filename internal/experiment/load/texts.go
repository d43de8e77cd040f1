package load

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"spillway/internal/broker/topology"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/captured"
)

// textFiles returns the keys that name a file of text.
func textFiles(p *profile.Profile) []namedFile {
	files := []namedFile{{"message.body", &p.Message.Body}, {"setup.definitions", &p.Setup.Definitions}}
	for i := range p.Setup.SQL {
		files = append(files, namedFile{fmt.Sprintf("setup.sql.%d", i), &p.Setup.SQL[i]})
	}
	return slices.DeleteFunc(files, func(f namedFile) bool { return *f.name == "" })
}

// readTexts reads them, and holds to the profile what can be judged before anything starts.
func (all Files) readTexts(p *profile.Profile, folder string, report func(path, message string)) {
	whole := p.Service.Given()
	for _, f := range textFiles(p) {
		how := readText
		switch {
		case f.name == &p.Message.Body && captured.IsFile(*f.name):
			how = readCaptured
		case f.name == &p.Setup.Definitions:
			how = readDefinitions
		case strings.HasPrefix(f.key, "setup.sql."):
			how = readScript
		}
		for _, problem := range each(all.read(*f.name, folder, how)) {
			whole = false
			report(f.key, fmt.Sprintf("%s: %v", profile.Printable(*f.name), problem))
		}
	}
	all.checkOneDatabase(p, report)
	if !whole {
		return
	}
	if p.Setup.Definitions != "" {
		if _, err := topology.Defined(all.Text(p.Setup.Definitions), settings.Path(p)); err != nil {
			report("setup.definitions", fmt.Sprintf("%s: %v", profile.Printable(p.Setup.Definitions), err))
		}
	}
	_, problems := all.templates(p)
	for _, key := range slices.Sorted(maps.Keys(problems)) {
		report(key, problems[key].Error())
	}
}

// maxTextFile bounds a file of text: captured messages may be many.
const maxTextFile = 64 << 20

var errTooLong = fmt.Errorf("has more than %d MiB", maxTextFile>>20)

func readText(path string) (r File, err error) {
	r.path = path
	file, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer func() { _ = file.Close() }() // read only: nothing to lose
	if info, err := file.Stat(); err == nil && info.Size() > maxTextFile {
		return r, errTooLong
	}
	if r.text, err = readWithin(file, maxTextFile); err != nil { // not every file knows its size
		return r, err
	}
	r.SHA256 = checksum(r.text)
	return r, nil
}

// readWithin reads all that there is, if that is no more than most bytes.
func readWithin(from io.Reader, most int64) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(from, most+1))
	if err == nil && int64(len(text)) > most {
		return nil, errTooLong
	}
	return text, err
}

// readCaptured reads a file of captured messages.
func readCaptured(path string) (File, error) {
	r, err := readText(path)
	if err == nil {
		r.captured, err = captured.Read(r.text)
	}
	r.text = nil // the messages are all of it
	return r, err
}

// Text returns what a file of text holds, however somebody has saved it.
func (all Files) Text(name string) []byte {
	text, err := textfile.Bytes(all[name].text)
	if err != nil { // it is for whoever reads it to refuse
		return all[name].text
	}
	return text
}
