package stack

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/stack/debian"
)

// rootName is the name of the root: the directory in WorkDir that servers are installed into. It
// has one subdirectory, called a tree, per installation.
const rootName = "root"

// location records where a source has the programs of the requested services, and what must be
// installed first.
type location struct {
	programs programs
	root     string // directory of the root; "" for programs on PATH
	suite    string // the root's Debian release

	omitsPrometheus bool // the source lacks it, and it is optional

	debootstrapRoot string   // a root made by debootstrap that has to be copied; "" for none
	missingPackages []string // services whose packages have to be downloaded
	missingJars     []string // services whose jars have to be downloaded
}

func (l *location) needsInstall() bool {
	return l.debootstrapRoot != "" || len(l.missingPackages)+len(l.missingJars) > 0
}

func (l *location) String() string {
	text := "programs on PATH"
	if l.root != "" {
		text = fmt.Sprintf("Debian %s in %s", l.suite, l.root)
	}
	if l.omitsPrometheus {
		text += ", without Prometheus"
	}
	return text
}

// locate finds the programs of the services, on PATH for SourceHost and otherwise in a root. It
// changes nothing. An error means that the source cannot provide them.
func locate(o Options) (*location, error) {
	l, err := locateAll(o)
	if err == nil || !o.canOmitPrometheus() {
		return l, err
	}
	if l, err = locateAll(o.withoutPrometheus()); err == nil {
		l.omitsPrometheus = true
	}
	return l, err
}

func locateAll(o Options) (*location, error) {
	for _, service := range o.services() {
		if _, known := requirements[service]; !known {
			return nil, fmt.Errorf("%w: %q", ErrUnknownService, service)
		}
	}
	work, err := WorkDir()
	if err != nil {
		return nil, err
	}
	l := &location{programs: programs{}}
	ownRoot := filepath.Join(work, rootName)
	switch {
	case o.Source == SourceHost:
		err = l.findOnPath(o.services(), ownRoot)
	case o.Root != "":
		err = l.findInNamedRoot(o.Root, o.services(), ownRoot)
	default:
		err = l.findInDefaultRoots(o.services(), ownRoot)
	}
	for _, service := range l.missingJars {
		if err == nil {
			err = findMaven(service)
		}
	}
	return l, err
}

// findOnPath finds the programs on PATH. Jars are not on PATH, so it looks for those in the roots.
func (l *location) findOnPath(services []string, ownRoot string) error {
	for _, service := range services {
		if missing := l.programs.find(service, filepath.SplitList(os.Getenv("PATH"))); missing != "" {
			return fmt.Errorf("%w: %s is not on PATH", ErrNoServers, missing)
		}
		l.findJars(service, slices.Concat(treesOf(ownRoot), treesOf(filepath.Join(sharedDir, rootName)), []string{"/"}))
	}
	return nil
}

// findInNamedRoot searches only the specified root, and never installs into it.
func (l *location) findInNamedRoot(root string, services []string, ownRoot string) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoRoot, err)
	}
	if root == "/" {
		return fmt.Errorf("%w: / is this machine itself, which is --source host", ErrNoRoot)
	}
	if info, err := os.Stat(root); err != nil || !info.IsDir() {
		return fmt.Errorf("%w: %s is not a directory", ErrNoRoot, root)
	}
	l.findInRoots(services, ownRoot, root)
	if missing := slices.Concat(l.missingPackages, l.missingJars); len(missing) > 0 {
		return fmt.Errorf("%w: %s has no %s", ErrNoRoot, root, missing[0])
	}
	return nil
}

// findInDefaultRoots searches the user's root, the shared one, and one that an earlier spillway version
// created with debootstrap.
func (l *location) findInDefaultRoots(services []string, ownRoot string) error {
	roots := []string{ownRoot, filepath.Join(sharedDir, rootName)}
	if systems := debootstrapRoots(debian.Suite); len(systems) > 0 {
		roots = append(roots, systems[0])
	}
	l.root = ownRoot
	l.suite = debian.Suite
	l.findInRoots(services, ownRoot, roots...)
	if len(l.missingPackages) > 0 {
		l.root = ownRoot
		return debian.Supported()
	}
	return nil
}

// debootstrapRoots returns the roots of a Debian release that earlier spillway versions created with
// debootstrap, with or without sudo.
func debootstrapRoots(suite string) (found []string) {
	cache, _ := CacheDir()       // "" without a home directory
	ownCache, _ := ownCacheDir() // as above
	for _, dir := range []string{sharedDir, cache, ownCache} {
		if root := filepath.Join(dir, "root-"+suite); dir != "" && exists(filepath.Join(root, "usr")) {
			found = append(found, root)
		}
	}
	return found
}

// findInRoots takes each service from the first tree of the roots that has it. l.root and l.suite are
// set from the tree of the first service.
func (l *location) findInRoots(services []string, ownRoot string, roots ...string) {
	var trees, rootOfTree []string
	for _, root := range roots {
		found := treesOf(root)
		if copied := pathOfCopy(root, ownRoot); len(found) == 1 && debian.IsTree(copied) {
			found[0] = copied
		}
		trees = append(trees, found...)
		rootOfTree = append(rootOfTree, slices.Repeat([]string{root}, len(found))...)
	}
	for n, service := range services {
		l.findJars(service, trees)
		i := slices.IndexFunc(trees, func(tree string) bool {
			return l.programs.find(service, []string{filepath.Join(tree, "usr/bin")}) == ""
		})
		if i < 0 {
			l.missingPackages = append(l.missingPackages, service)
			continue
		}
		if n == 0 {
			l.root = rootOfTree[i]
			l.suite = debian.SuiteOf(trees[i])
		}
		if !debian.IsTree(trees[i]) {
			l.debootstrapRoot = trees[i]
		}
	}
}

// treesOf returns the trees of a root, one per installation. A root made by debootstrap counts as a
// single tree.
func treesOf(root string) []string {
	if exists(filepath.Join(root, "usr")) {
		return []string{root}
	}
	return debian.Glob(root, debian.Suite+"-*")
}

// pathOfCopy returns where a debootstrap root is copied to, as a tree in the user's own root. The
// copy is needed because the original's programs run only in a chroot. Its name changes when
// servers are added to the original.
func pathOfCopy(original, ownRoot string) string {
	packages, _ := os.ReadFile(filepath.Join(original, "var/lib/dpkg/status")) // if the file is missing, the name does not depend on it
	jars := strings.Join(debian.Glob(original, jarsParent+"/*"), "\n")
	return filepath.Join(ownRoot, fmt.Sprintf("copy-%.4x", sha256.Sum256(slices.Concat([]byte(original+jars), packages))))
}

// jarsParent is the directory in a tree that contains the jar directories (see jarDirName).
const jarsParent = "opt/spillway"

func (l *location) findJars(service string, trees []string) {
	name := jarDirName(service)
	if name == "" {
		return
	}
	for _, tree := range trees {
		if dir := filepath.Join(tree, jarsParent, name); exists(dir) {
			l.programs[name] = dir
			return
		}
	}
	l.missingJars = append(l.missingJars, service)
}
