package traffic

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/broker/topology"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/captured"
)

// textFiles returns the profile keys that name a text file.
func textFiles(p *profile.Profile) []namedFile {
	files := []namedFile{{"message.body", &p.Message.Body}, {"request.body", &p.Request.Body}, {"setup.definitions", &p.Setup.Definitions}, {"service.dependency.response", &p.Service.Dependency.Response}}
	for i := range p.Message.Versions {
		files = append(files, namedFile{fmt.Sprintf("message.versions.%d.body", i), &p.Message.Versions[i].Body})
	}
	files = append(files, scriptFiles(p)...)
	return slices.DeleteFunc(files, func(f namedFile) bool { return *f.name == "" })
}

// readTexts reads the profile's text files, and validates them as far as is possible before the
// run.
func (fs Files) readTexts(p *profile.Profile, dir string, report func(path, message string)) {
	canValidate := p.Service.Configured()
	for _, f := range textFiles(p) {
		readFile := readText
		switch {
		case f.name == &p.Message.Body && captured.IsFile(*f.name):
			readFile = readCaptured
		case f.name == &p.Setup.Definitions:
			readFile = readDefinitions
		case strings.HasPrefix(f.key, "setup.sql."), strings.HasPrefix(f.key, "setup.seed."):
			readFile = readScript
		}
		for _, problem := range splitErrors(fs.read(*f.name, dir, readFile)) {
			canValidate = false
			report(f.key, fmt.Sprintf("%s: %v", profile.Printable(*f.name), problem))
		}
	}
	fs.checkOneDatabase(p, report)
	if !canValidate {
		return
	}
	if p.Setup.Definitions != "" {
		if _, err := topology.FromDefinitions(fs.Text(p.Setup.Definitions), settings.Path(p)); err != nil {
			report("setup.definitions", fmt.Sprintf("%s: %v", profile.Printable(p.Setup.Definitions), err))
		}
	}
	_, problems := fs.templates(p, noEnv)
	for _, key := range slices.Sorted(maps.Keys(problems)) {
		report(key, problems[key].Error())
	}
}

// maxTextFile is the size limit of a text file, in bytes. Files of captured messages can be large.
const maxTextFile = 64 << 20

func readText(path string) (r File, err error) {
	r.path = path
	if r.text, err = textfile.ReadFile(path, maxTextFile); err == nil {
		r.SHA256 = checksum(r.text)
	}
	return r, err
}

// readCaptured reads a file of captured messages.
func readCaptured(path string) (File, error) {
	r, err := readText(path)
	if err == nil {
		r.captured, err = captured.Read(r.text)
	}
	r.text = nil // only the parsed messages are needed
	return r, err
}

// BodyBytes returns about how long the bodies of a profile's messages are, on average.
func (fs Files) BodyBytes(p *profile.Profile) (mean int) {
	types := p.Message.Types()
	messages := fs[types[0].Body].captured
	if len(messages) == 0 {
		for i := range types {
			mean += len(fs.Text(types[i].Body))
		}
		return mean / len(types)
	}
	for i := range messages {
		mean += len(messages[i].Body)
	}
	return mean / len(messages)
}

// Text returns the content of a text file, normalised to UTF-8.
func (fs Files) Text(name string) []byte { return textfile.Bytes(fs[name].text) }
