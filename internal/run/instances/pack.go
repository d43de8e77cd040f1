package instances

import (
	"io/fs"
	"os"
	"path/filepath"

	"spillway/internal/profile"
	"spillway/internal/traffic"
)

// Pack serialises a profile and the files that it names.
func Pack(p *profile.Profile, files traffic.Files) (text []byte, contents map[string][]byte, err error) {
	if len(files.UsedBy(p)) == 0 {
		return marshal(p), nil, nil
	}

	dir, err := os.MkdirTemp("", "spillway-")
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // best effort

	kept, err := files.Keep(dir, p)
	if err != nil {
		return nil, nil, err
	}

	contents = map[string][]byte{}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		contents[name], err = os.ReadFile(filepath.Join(dir, name))
		return err
	})
	return marshal(kept), contents, err
}

// marshal serialises a profile. It omits all secrets except those in the message section, which
// load instances need in order to publish.
func marshal(p *profile.Profile) []byte {
	sent := p.Redacted()
	sent.Message = p.Message
	return profile.MarshalWithSecrets(sent)
}

// unpack is the inverse of Pack. It leaves no files on disk.
func unpack(text []byte, contents map[string][]byte) (*profile.Profile, traffic.Files, error) {
	source := profile.Source{Name: "the run's profile", Data: text}
	files := traffic.Files{}
	_, err := profile.Parse(source, nil, rejectUnsentFiles)
	if err != nil {
		return nil, nil, err
	}

	dir := os.DevNull // with no files to unpack, the instance needs no writable directory
	if len(contents) > 0 {
		if dir, err = os.MkdirTemp("", "spillway-"); err != nil {
			return nil, nil, err
		}
		defer func() { _ = os.RemoveAll(dir) }() // best effort
		if err := writeFiles(dir, contents); err != nil {
			return nil, nil, err
		}
	}

	p, err := profile.Parse(source, nil, files.Reader(dir))
	return p, files, err
}

// rejectUnsentFiles rejects a profile that names an absolute path or one that leaves its directory, so
// that the lead cannot make an instance read files of its own machine.
func rejectUnsentFiles(p *profile.Profile, report func(path, message string)) {
	for key, name := range traffic.FileNamesByKey(p) {
		if !filepath.IsLocal(name) {
			report(key, "a member reads only files that the lead has sent")
		}
	}
}

// writeFiles stores files in dir. No name can escape it.
func writeFiles(dir string, contents map[string][]byte) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // the files are already closed

	for name, text := range contents {
		if parent := filepath.Dir(name); parent != "." {
			if err := root.MkdirAll(parent, 0o700); err != nil {
				return err
			}
		}
		if err := root.WriteFile(name, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}
