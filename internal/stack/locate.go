package stack

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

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

	missingPackages []string // services whose packages have to be downloaded
	missingJars     []string // services whose jars have to be downloaded
}

func (l *location) needsInstall() bool {
	return len(l.missingPackages)+len(l.missingJars) > 0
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
		err = l.findInNamedRoot(o.Root, o.services())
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
func (l *location) findInNamedRoot(root string, services []string) error {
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
	l.findInRoots(services, root)
	if missing := slices.Concat(l.missingPackages, l.missingJars); len(missing) > 0 {
		return fmt.Errorf("%w: %s has no %s", ErrNoRoot, root, missing[0])
	}
	return nil
}

// findInDefaultRoots searches the user's root, and then the shared one.
func (l *location) findInDefaultRoots(services []string, ownRoot string) error {
	l.findInRoots(services, ownRoot, filepath.Join(sharedDir, rootName))
	if len(l.missingPackages) > 0 {
		l.root = ownRoot
		return debian.Supported()
	}
	return nil
}

// findInRoots takes each service from the first tree of the roots that has it. l.root becomes the
// root of the first service.
func (l *location) findInRoots(services []string, roots ...string) {
	l.root = roots[0]
	l.suite = debian.Suite

	var trees []string
	for _, root := range roots {
		trees = append(trees, treesOf(root)...)
	}

	for n, service := range services {
		l.findJars(service, trees)
		i := slices.IndexFunc(trees, func(tree string) bool {
			return l.programs.find(service, []string{filepath.Join(tree, "usr/bin")}) == ""
		})
		switch {
		case i < 0:
			l.missingPackages = append(l.missingPackages, service)
		case n == 0:
			l.root = filepath.Dir(trees[i])
		}
	}
}

// treesOf returns the trees of a root, one per installation.
func treesOf(root string) []string { return debian.Glob(root, debian.Suite+"-*") }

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
