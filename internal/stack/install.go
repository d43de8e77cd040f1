package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"spillway/internal/stack/debian"
	"spillway/internal/sys/child"
)

// installMegabytes is the free space that an installation needs for package lists, downloads and
// files, Java's included.
const installMegabytes = 1000

// Install downloads the requested servers that are missing into the root, the installation
// directory in WorkDir. It needs no privileges and writes nowhere else. Concurrent calls wait for
// each other. A call that fails or is killed adds nothing.
func Install(ctx context.Context, o Options) error {
	if o.Source == SourceCompose {
		return nil
	}
	_, err := install(ctx, o)
	return err
}

// TryInstall checks that Install would work: the directory, the free space, the mirror and the
// versions that it offers. It downloads only package lists, and removes them again.
func TryInstall(ctx context.Context, o Options) error {
	err := tryInstall(ctx, o)
	if mayBeOnlyPrometheus(ctx, o, err) {
		return tryInstall(ctx, o.withoutPrometheus())
	}
	return err
}

func tryInstall(ctx context.Context, o Options) error {
	return withInstaller(ctx, o, func(in *installer, l *location) error {
		if len(l.missingPackages) == 0 {
			return nil
		}
		_, err := in.openArchive(ctx, l.missingPackages)
		return err
	})
}

// install is Install, and also returns the location of the programs.
func install(ctx context.Context, o Options) (*location, error) {
	l, failure := installAll(ctx, o)
	if !mayBeOnlyPrometheus(ctx, o, failure) {
		return l, failure
	}
	l, err := installAll(ctx, o.withoutPrometheus())
	if err != nil {
		return nil, err
	}
	l.omitsPrometheus = true
	fmt.Fprintln(o.progress(), "warning: Prometheus could not be installed, and is left out; `spillway stack setup --with prometheus` shows why")
	return l, nil
}

// mayBeOnlyPrometheus reports whether a failed installation may succeed without an optional Prometheus: it is
// all that is missing, or the archive lacks a package.
func mayBeOnlyPrometheus(ctx context.Context, o Options, failure error) bool {
	if failure == nil || ctx.Err() != nil || !o.canOmitPrometheus() {
		return false
	}
	l, err := locate(o)
	if err != nil || !slices.Contains(l.missingPackages, Prometheus) {
		return false
	}
	return len(l.missingPackages) == 1 || errors.Is(failure, debian.ErrNotOffered)
}

func installAll(ctx context.Context, o Options) (*location, error) {
	l, err := locate(o)
	if err == nil && l.needsInstall() {
		if err = withInstaller(ctx, o, func(in *installer, l *location) error { return in.addMissing(ctx, l) }); err == nil {
			l, err = locate(o)
		}
	}
	if err != nil {
		return nil, err
	}
	if l.needsInstall() {
		return nil, fmt.Errorf("%w: the packages of %v lack a program that spillway needs; use --source host or compose", ErrNoServers, l.missingPackages)
	}
	for _, path := range l.programs {
		if err := serverAccount().checkAccess(path); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// installer adds trees to a root whose lock it holds. A root is the directory that servers are
// installed into, and a tree is its subdirectory for one installation.
type installer struct {
	root     string
	scratch  string // inside the root, so that a finished tree can be renamed into place; removed afterwards
	progress *lineWriter
}

// withInstaller locks the root, and calls do with a location that lists what is still missing once
// the lock is held. If nothing is missing, do is not called.
func withInstaller(ctx context.Context, o Options, do func(*installer, *location) error) error {
	root, err := openWorkDir(rootName)
	if err != nil {
		return err
	}
	in := &installer{root: root, scratch: filepath.Join(root, "scratch"), progress: &lineWriter{w: o.progress()}}
	lock, err := waitLock(ctx, filepath.Join(root, "lock"), func() { in.progress.printf("another spillway is installing servers; waiting for it") })
	if err != nil {
		return err
	}
	defer lock.Close()
	l, err := locate(o)
	if err != nil || !l.needsInstall() {
		return err
	}
	if err = in.prepare(); err != nil {
		return errors.Join(err, os.RemoveAll(in.scratch))
	}
	// apt and Maven report a full disk only as text, so check the free space after a failure.
	err = do(in, l)
	if err != nil && (errors.Is(err, syscall.EDQUOT) || checkSpace(root, dataMegabytes) != nil) {
		err = fmt.Errorf("%w\nThe disk is full: free %d MB in %s, or %s", err, installMegabytes, root, cacheRemedy)
	}
	return errors.Join(err, os.RemoveAll(in.scratch))
}

// prepare replaces the scratch directory of a killed installation, and checks that servers will fit
// and can be executed there.
func (in *installer) prepare() error {
	if err := os.RemoveAll(in.scratch); err != nil {
		return err
	}
	if err := errors.Join(checkSpace(in.root, installMegabytes), makeDir(in.scratch, processAccount())); err != nil {
		return err
	}
	script := filepath.Join(in.scratch, "probe")
	log, err := os.Create(script + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	syscall.ForkLock.RLock() // a child that inherits the open script would keep it from running (ETXTBSY)
	err = errors.Join(os.WriteFile(script, []byte("#!/bin/sh\n"), 0o755), os.Chmod(script, 0o755))
	syscall.ForkLock.RUnlock()
	if err != nil {
		return err
	}
	p, err := launch("probe", child.Program{Dir: in.scratch, Args: []string{script}}, log, log)
	if err != nil {
		return err
	}
	if err := p.Wait(); err != nil {
		return fmt.Errorf("programs cannot run in %s (%s); if it is mounted noexec, %s", in.root, tail(log.Name(), 1), cacheRemedy)
	}
	return nil
}

func (in *installer) addMissing(ctx context.Context, l *location) error {
	var err error
	if len(l.missingPackages) > 0 {
		err = in.addPackages(ctx, l.missingPackages)
	}
	for _, service := range l.missingJars {
		if err == nil {
			err = in.addJars(ctx, service)
		}
	}
	return err
}

// add builds a tree in the scratch directory and renames it into place, replacing a damaged one.
func (in *installer) add(destination string, build func(tree string) error) error {
	tree := filepath.Join(in.scratch, filepath.Base(destination))
	if err := build(tree); err != nil {
		return err
	}
	if err := os.RemoveAll(destination); err != nil {
		return err
	}
	return os.Rename(tree, destination)
}

// newTreePath returns the path of a new tree, which is named after the Debian release and its
// contents.
func (in *installer) newTreePath(contents ...string) string {
	return filepath.Join(in.root, debian.Suite+"-"+strings.Join(contents, "-"))
}

func (in *installer) addPackages(ctx context.Context, services []string) error {
	started := time.Now()
	in.progress.printf("installing %s from Debian %s into %s, once", strings.Join(services, ", "), debian.Suite, in.root)
	archive, err := in.openArchive(ctx, services)
	if err != nil {
		return err
	}
	in.progress.printf("  downloading from %s", archive.Mirror)
	debs, err := archive.Download(ctx, dependsOf(services))
	if err != nil {
		return err
	}
	in.progress.printf("  unpacking %d packages", len(debs))
	if err := in.add(in.newTreePath(services...), func(tree string) error { return debian.Unpack(ctx, debs, tree) }); err != nil {
		return err
	}
	in.progress.printf("  installed in %.0f s", time.Since(started).Seconds())
	return nil
}

// openArchive returns Debian's archive if it has the services in the required versions. Older ones
// are never accepted.
func (in *installer) openArchive(ctx context.Context, services []string) (*debian.Archive, error) {
	archive, err := debian.Open(ctx, in.scratch)
	if err == nil {
		err = archive.Check(ctx, dependsOf(services))
	}
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w.\nOr use other servers: --source host, --source compose, or --uri and --postgres", err)
	}
	return archive, err
}

// dependsOf returns the Debian dependencies of the services, such as "postgresql (>= 18)".
func dependsOf(services []string) (depends []string) {
	for _, service := range services {
		depends = append(depends, requirements[service].depends)
	}
	return slices.Compact(depends)
}

func (in *installer) addJars(ctx context.Context, service string) error {
	list, err := jarLists.ReadFile("jars/" + service + ".sha256")
	if err != nil {
		return err
	}
	in.progress.printf("fetching the jars of %s with Maven into %s, once", jarDirName(service), in.root)
	return in.add(in.newTreePath(jarDirName(service)), func(tree string) error {
		return fetchJars(ctx, string(list), in.scratch, filepath.Join(tree, jarsParent, jarDirName(service)))
	})
}
