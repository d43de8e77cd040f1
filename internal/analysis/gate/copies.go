package gate

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"spillway/internal/result"
)

// copyName matches the name that a file gets when it is copied into a baseline's directory and its
// original name is taken: the name ends in the first digits of a checksum.
var copyName = regexp.MustCompile(`^[^/]*-[0-9a-f]{8}(\.[^./]+)?$`)

// IsCopyName reports whether name has the form that spillway gives only to its copies. Baselines of
// earlier releases do not list their copies.
func IsCopyName(name string) bool { return copyName.MatchString(name) }

// UpdateCopies adds the files in copied to b.Copies. It then deletes every copy that is not in
// used, the files that the profile refers to, from the list and from the baseline's directory.
// Other files in the directory are never touched.
func (b *Baseline) UpdateCopies(copied, used []string) error {
	root, err := os.OpenRoot(b.Dir) // the list comes from a file, and must not reach outside
	if err != nil {
		return err
	}
	defer root.Close()
	var keep []string
	for _, name := range slices.Concat(b.Copies, copied) {
		name = filepath.Clean(name)
		switch {
		case !filepath.IsLocal(name) || slices.Contains([]string{".", fileBaseline, dirRuns, result.FileProfile}, name):
		case slices.ContainsFunc(used, func(u string) bool { return filepath.Clean(u) == name }):
			keep = append(keep, name)
		default:
			err = errors.Join(err, removeCopy(root, name))
		}
	}
	slices.Sort(keep)
	b.Copies = slices.Compact(keep)
	return errors.Join(err, b.write())
}

// removeCopy also removes the directories that it leaves empty.
func removeCopy(root *os.Root, name string) error {
	if err := root.RemoveAll(name); err != nil {
		return err
	}
	dir := filepath.Dir(name)
	for dir != "." && root.Remove(dir) == nil {
		dir = filepath.Dir(dir)
	}
	return nil
}
