package traffic

import (
	"maps"
	"path/filepath"

	"spillway/internal/profile"
)

// BodyPaths returns where the bodies of a profile's messages were read from.
func (fs Files) BodyPaths(p *profile.Profile) (paths []string) {
	for _, name := range p.Message.Bodies() {
		paths = append(paths, fs[name].path)
	}
	return paths
}

// With returns a copy of the files with further text files, each under its base name.
func (fs Files) With(paths []string) (Files, error) {
	all := maps.Clone(fs)
	for _, path := range paths {
		file, err := readText(path)
		if err != nil {
			return nil, err
		}
		all[filepath.Base(path)] = file
	}
	return all, nil
}
