package debian

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// Glob returns the paths below dir that match a pattern. Unlike with filepath.Glob, dir may contain
// any character.
func Glob(dir, pattern string) []string {
	found, _ := fs.Glob(os.DirFS(dir), pattern) // only an invalid pattern fails
	for i, name := range found {
		found[i] = filepath.Join(dir, name)
	}
	return found
}

// tree is a directory that packages are being unpacked into. os.Root ensures that no path in a
// package leads out of it.
type tree struct{ *os.Root }

// build creates dir, calls fill to add the files, and makes them runnable by every user.
func build(dir string, fill func(tree) error) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	t := tree{root}
	if err := fill(t); err != nil {
		return err
	}
	if err := t.wrapPrograms(); err != nil {
		return err
	}
	return fs.WalkDir(t.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return t.Chmod(name, 0o755) // regardless of the umask
	})
}

// addFile creates a file that every user can read. It is executable if mode lets the owner execute
// it.
func (t tree) addFile(name string, mode fs.FileMode, content io.Reader) error {
	if err := t.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	file, err := t.Create(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Chmod(0o644|(mode>>6&1)*0o111), file.Close())
}

// addSymlink creates a symbolic link. It makes an absolute target relative, so that it stays in the
// tree.
func (t tree) addSymlink(name, target string) error {
	if path.IsAbs(target) {
		target = relativeRoot(name) + target
	}
	if err := t.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	return t.Symlink(target, name)
}

// relativeRoot returns the relative path from the directory of a file to the top of the tree.
func relativeRoot(name string) string { return "." + strings.Repeat("/..", strings.Count(name, "/")) }

// programPatterns matches the executables that get a launcher script: those that spillway starts, or that
// start each other.
var programPatterns = []string{
	"usr/lib/erlang/erts-*/bin/*", "usr/lib/postgresql/*/bin/*", "usr/lib/jvm/java-*/bin/java", "usr/bin/*", "usr/sbin/*",
}

// launcherScript is the shell script that replaces a program. It starts the dynamic loader through a link
// with the program's name, so that process lists show that name. --argv0 (glibc 2.33) lets
// PostgreSQL find its other files. The variables keep OpenSSL from loading the host's modules. The
// format arguments are the relative path to the top of the tree, the library directory and the
// program's name.
const launcherScript = `#!/bin/sh
top=${0%%/*}/%[1]s
export OPENSSL_CONF=/dev/null OPENSSL_MODULES="$top/%[2]s/ossl-modules"
exec "${0%%/*}/.loader/%[3]s" --inhibit-cache --library-path "$top/%[2]s" --argv0 "$0" "$0.elf" "$@"
`

// erlScript replaces Debian's erl script, which hard-codes /usr/lib/erlang.
const erlScript = `#!/bin/sh
export BINDIR="${0%/*}" ROOTDIR="${0%/*/*/*}" EMU=beam PROGNAME=erl
exec "$BINDIR/erlexec" "$@"
`

func (t tree) wrapPrograms() error {
	loaders, _ := fs.Glob(t.FS(), "usr/lib/*-linux-gnu*/ld*.so.[0-9]") // the pattern is valid
	if len(loaders) == 0 {
		return errors.New("the packages have no dynamic loader")
	}
	for _, pattern := range programPatterns {
		names, _ := fs.Glob(t.FS(), pattern) // as above
		for _, name := range names {
			if err := t.wrap(name, loaders[0]); err != nil {
				return err
			}
		}
	}
	return nil
}

// wrap renames an ELF program to NAME.elf and puts a launcher script in its place.
func (t tree) wrap(name, loader string) error {
	base := path.Base(name)
	if base == "erl" {
		return t.addFile(name, 0o755, strings.NewReader(erlScript))
	}
	if !t.isELF(name) {
		return nil
	}
	script := fmt.Sprintf(launcherScript, relativeRoot(name), path.Dir(loader), base)
	return errors.Join(t.Rename(name, name+".elf"), t.addFile(name, 0o755, strings.NewReader(script)),
		t.addSymlink(path.Join(path.Dir(name), ".loader", base), "/"+loader))
}

func (t tree) isELF(name string) bool {
	file, err := t.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	start := make([]byte, len(elf.ELFMAG))
	_, err = io.ReadFull(file, start)
	return err == nil && bytes.Equal(start, []byte(elf.ELFMAG))
}
