// Package debian makes Debian's server packages runnable from a directory, without privileges and
// without changing the host.
//
// The host's apt resolves, verifies and downloads the packages, with private lists and none of the
// host's hooks. They are unpacked into a tree; no maintainer script runs. Each program of a tree is
// a shell script that starts the real one with the tree's own dynamic loader and libraries. So a
// tree runs on any Linux, holds no absolute path, and can be moved.
package debian

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"spillway/internal/sys/child"
)

// Suite is the Debian release that packages come from. The code name stays valid when the release
// becomes stable.
const Suite = "forky"

// Supported returns an error unless this machine has the programs that download and unpack packages.
func Supported() error {
	if runtime.GOOS != "linux" {
		return errors.New("only Linux can run Debian's packages")
	}
	for _, program := range []string{"apt-get", "apt-config", "dpkg-deb"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%s is not on PATH; Debian and Ubuntu have it", program)
		}
	}
	return nil
}

// Archive is a Debian mirror, accessed through a private apt with the package lists of Suite. It
// writes only below the directory given to Open.
type Archive struct {
	Mirror string // the mirror's URL, without credentials
	apt    apt
}

// Open fetches the package lists into dir, which the caller removes afterwards.
func Open(ctx context.Context, dir string) (*Archive, error) {
	return open(ctx, dir, builtinKeyring)
}

func open(ctx context.Context, dir string, builtin []byte) (*Archive, error) {
	hostConfig, err := output(ctx, exec.CommandContext(ctx, "apt-config", "dump"))
	if err != nil {
		return nil, err
	}
	config := privateConfig + strings.Join(networkSetting.FindAllString(hostConfig, -1), "\n") + "\n"
	mirror, keys, err := findMirror(ctx, filepath.Join(dir, "host"), config, builtin)
	if err != nil {
		return nil, err
	}
	a := &Archive{Mirror: urlCredentials.ReplaceAllString(mirror, "//")}
	if a.apt, err = newApt(ctx, filepath.Join(dir, Suite), config, "netrc", "netrcparts"); err != nil {
		return nil, err
	}
	err = errors.Join(a.apt.write("etc/apt/sources.list", fmt.Appendf(nil, "deb %s %s main\n", mirror, Suite), 0o600), a.apt.trust(keys))
	if err != nil {
		return nil, err
	}
	if _, err := a.apt.get(ctx, "update", "-o", "APT::Update::Error-Mode=any"); err != nil {
		return nil, fmt.Errorf("fetch the package lists of Debian %s from %s: %w\n%s", Suite, a.Mirror, err, mirrorRemedy)
	}
	return a, nil
}

// ErrNotOffered is returned when the archive lacks a package, or has only an older version.
var ErrNotOffered = errors.New("does not offer")

// Check returns ErrNotOffered unless the archive satisfies the dependencies, such as "postgresql (>= 18)".
func (a *Archive) Check(ctx context.Context, depends []string) error {
	if _, err := a.apt.get(ctx, append([]string{"satisfy", "--simulate"}, depends...)...); err != nil {
		return fmt.Errorf("Debian %s at %s %w %s: %w\n%s", Suite, a.Mirror, ErrNotOffered, strings.Join(depends, ", "), err, mirrorRemedy)
	}
	return nil
}

// Download fetches the packages that satisfy the dependencies, with all that they depend on, and
// returns their files.
func (a *Archive) Download(ctx context.Context, depends []string) ([]string, error) {
	if _, err := a.apt.get(ctx, append([]string{"satisfy", "--download-only"}, depends...)...); err != nil {
		return nil, fmt.Errorf("download %s from %s: %w\n%s", strings.Join(depends, ", "), a.Mirror, err, mirrorRemedy)
	}
	return Glob(a.apt.dir, "var/cache/apt/archives/*.deb"), nil
}

// privateConfig keeps apt from reading the host's configuration, whose hooks change the host. It
// accepts expired package lists, because a mirror may be a snapshot from an earlier day.
const privateConfig = `Dir::Etc::Main "/dev/null";
Dir::Etc::Parts "/dev/null";
Acquire::Languages "none";
Acquire::Check-Valid-Until "false";
APT::Install-Recommends "false";
`

var (
	// networkSetting matches the lines of `apt-config dump` that are kept: proxies, certificates,
	// timeouts and retries.
	networkSetting = regexp.MustCompile(`(?mi)^Acquire::(https?|ForceIPv[46]|Retries)\b.*$`)
	// urlCredentials matches the user and password of a URL.
	urlCredentials = regexp.MustCompile(`//[^/@\s]*@`)
)

// apt runs apt-get with all of its state below one directory.
type apt struct {
	dir     string
	options []string
}

// newApt prepares the directory. fromHost names the entries of Dir::Etc to take from the host, such
// as "sourcelist".
func newApt(ctx context.Context, dir, config string, fromHost ...string) (apt, error) {
	a := apt{dir: dir, options: []string{"-qq", "-o", "Dir=" + dir, "-o", "Dir::State::status=" + filepath.Join(dir, "status")}}
	for _, sub := range []string{"etc/apt/trusted.gpg.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o755); err != nil {
			return a, err
		}
	}
	for _, name := range fromHost {
		assignment, err := output(ctx, exec.CommandContext(ctx, "apt-config", "shell", "path", "Dir::Etc::"+name+"/f"))
		if err != nil {
			return a, err
		}
		a.options = append(a.options, "-o", "Dir::Etc::"+name+"="+strings.Trim(strings.TrimPrefix(assignment, "path="), "'\n"))
	}
	// With an empty status file, no package counts as installed. apt.conf is private, because a
	// proxy URL in it may have a password.
	return a, errors.Join(a.write("status", nil, 0o644), a.write("apt.conf", []byte(config), 0o600))
}

func (a apt) write(name string, content []byte, mode os.FileMode) error {
	return os.WriteFile(filepath.Join(a.dir, name), content, mode)
}

// get runs apt-get in the directory and returns its standard output.
func (a apt) get(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "apt-get", slices.Concat(a.options, args)...)
	cmd.Dir = a.dir
	cmd.Env = append(os.Environ(), "APT_CONFIG="+filepath.Join(a.dir, "apt.conf"), "TMPDIR="+a.dir, "LC_ALL=C")
	return output(ctx, cmd)
}

// output runs a command that dies with this process, and returns its standard output. An error
// includes only the start of standard error, because apt repeats the cause for every file.
func output(ctx context.Context, cmd *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := child.Run(cmd)
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case err != nil:
		lines := strings.Split(strings.TrimSpace(urlCredentials.ReplaceAllString(stderr.String(), "//")), "\n")
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, "unsandboxed") }) // this warning is never the cause
		return "", fmt.Errorf("%s: %w\n  %s", cmd.Args[0], err, strings.Join(lines[:min(len(lines), errorLines)], "\n  "))
	default:
		return stdout.String(), nil
	}
}

// errorLines is how many lines of a program's standard error are shown.
const errorLines = 4
