package traffic

import (
	"maps"
	"path/filepath"

	"spillway/internal/profile"
	"spillway/internal/result/upload"
)

// BodyPaths returns where the bodies of a profile's messages were read from.
func (fs Files) BodyPaths(p *profile.Profile) (paths []string) {
	for _, name := range p.Message.Bodies() {
		paths = append(paths, fs[name].path)
	}
	return paths
}

// With returns a copy of the files with further text files, each under its PrivateName.
func (fs Files) With(paths []string) (Files, error) {
	all := maps.Clone(fs)
	for _, path := range paths {
		file, err := readText(path)
		if err != nil {
			return nil, err
		}
		all[PrivateName(path)] = file
	}
	return all, nil
}

// PrivateName returns a name for a file in a profile, under which no upload has the copy that a run keeps.
func PrivateName(path string) string { return filepath.Join(upload.DirPrivate, filepath.Base(path)) }
