package gate

import (
	"os"
	"path/filepath"
	"slices"
)

// updateCopies adds copied to b.Copies. It then takes off that list, and returns, the copies that are not in used.
func (b *Baseline) updateCopies(copied, used []string) (obsolete []string) {
	var keep []string
	for _, name := range slices.Concat(b.Copies, copied) {
		name = filepath.Clean(name)
		switch {
		case !filepath.IsLocal(name) || name == "." || slices.Contains(baselineParts(), name):
		case slices.ContainsFunc(used, func(u string) bool { return filepath.Clean(u) == name }):
			keep = append(keep, name)
		default:
			obsolete = append(obsolete, name)
		}
	}

	slices.Sort(keep)
	b.Copies = slices.Compact(keep)
	return obsolete
}

// removeCopies also removes the directories that it leaves empty.
func removeCopies(root *os.Root, names []string) {
	for _, name := range names {
		_ = root.RemoveAll(name) // a copy that stays does no harm
		dir := filepath.Dir(name)
		for dir != "." && root.Remove(dir) == nil {
			dir = filepath.Dir(dir)
		}
	}
}
