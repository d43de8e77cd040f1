package debian

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/stack/debian/debiantest"
	"spillway/internal/testutil/must"
)

const loader = "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2"

// system is the files of a few packages.
var system = map[string]string{
	loader:                             "\x7fELF",
	"usr/bin/perl":                     "\x7fELF",
	"usr/bin/promtool":                 "\x7fELF tool",
	"usr/lib/erlang/erts-17.1/bin/erl": "ROOTDIR=/usr/lib/erlang",
	"usr/lib/jvm/java-25/lib/jvm.cfg":  "-> /etc/java-25/jvm.cfg",
	"etc/java-25/jvm.cfg":              "-server KNOWN",
	"usr/share/doc/perl/README":        "text",
}

func checkTree(t *testing.T, made string) {
	t.Helper()
	tree := filepath.Join(t.TempDir(), "moved [1]")
	must.Do(t, os.Rename(made, tree))
	for name, want := range map[string]string{
		"usr/lib/jvm/java-25/lib/jvm.cfg":  "-server KNOWN", // the link stays in the tree
		"usr/bin/promtool.elf":             "\x7fELF tool",
		"usr/bin/.loader/promtool":         "\x7fELF",
		"usr/lib/erlang/erts-17.1/bin/erl": erlScript,
	} {
		if got, err := os.ReadFile(filepath.Join(tree, name)); err != nil || string(got) != want {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
	if script := must.Get(os.ReadFile(filepath.Join(tree, "usr/bin/promtool")))(t); !strings.HasPrefix(string(script), "#!/bin/sh\ntop=${0%/*}/./../..\n") {
		t.Errorf("the program is %q, want a launcher with the relative path of the tree", script)
	}
	if others := append(Glob(tree, "usr/bin/perl*"), Glob(tree, "usr/share/doc")...); len(others) > 0 || len(Glob(tree, "usr/bin/promtool")) != 1 {
		t.Errorf("the tree has %v, want servers and libraries only", others)
	}
}

func TestUnpack(t *testing.T) {
	t.Parallel()
	if err := Supported(); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	deb := debiantest.Build(t, filepath.Join(dir, "a.deb"), "Package: a\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n", system)
	must.Do(t, Unpack(t.Context(), []string{deb}, filepath.Join(dir, "tree")))
	checkTree(t, filepath.Join(dir, "tree"))

	must.Do(t, os.Truncate(deb, 2000))
	if err := Unpack(t.Context(), []string{deb}, filepath.Join(dir, "cut")); err == nil || !strings.Contains(err.Error(), "unpack a.deb") {
		t.Errorf("a truncated package gives %v, want an error with its name", err)
	}
}

// hostApt configures the host's apt for a test: one source, no lists, and a hook that creates a
// file.
func hostApt(t *testing.T, m *debiantest.Mirror, suite string) (hooked string) {
	t.Helper()
	dir := t.TempDir()
	hooked = filepath.Join(dir, "hooked")
	debiantest.Write(t, dir, map[string]string{
		"etc/apt/sources.list":           fmt.Sprintf("deb %s %s main\n", m.URL, suite),
		"etc/apt/trusted.gpg.d/test.gpg": string(must.Get(os.ReadFile(m.Keyring))(t)),
		"apt.conf":                       fmt.Sprintf("Dir %q;\nAPT::Update::Pre-Invoke {\"touch '%s'\";};\nAcquire::Retries 0;\n", dir, hooked),
	})
	t.Setenv("APT_CONFIG", filepath.Join(dir, "apt.conf"))
	t.Setenv(mirrorVariable, "")
	t.Setenv(keyringVariable, m.Keyring)
	return hooked
}

func TestOpen_findsContainerMirrorWithoutHooks(t *testing.T) { //nolint:paralleltest // hostApt sets variables
	m := debiantest.NewMirror(t)
	m.Publish(t, "Debian", "bookworm", debiantest.Package{Name: "base-files", Version: "12"})
	m.Publish(t, "Debian", Suite, debiantest.Package{Name: "postgresql", Version: "19+290", Depends: "postgresql-19"},
		debiantest.Package{Name: "postgresql-19", Version: "19.1"})
	hooked := hostApt(t, m, "bookworm")
	archive := must.Get(Open(t.Context(), t.TempDir()))(t)
	debs := must.Get(archive.Download(t.Context(), []string{"postgresql (>= 18)"}))(t)
	if len(debs) != 2 || filepath.Base(debs[0]) != "postgresql-19_19.1_all.deb" {
		t.Errorf("downloaded %v, want the next major version and the package that names it", debs)
	}
	if _, err := os.Stat(hooked); err == nil {
		t.Error("a hook of the host's apt ran")
	}
}

func TestOpen_ubuntuMirrorAndKeys(t *testing.T) { //nolint:paralleltest // hostApt sets variables
	m := debiantest.NewMirror(t)
	m.Publish(t, "Ubuntu", "noble",
		debiantest.Package{Name: "debian-archive-keyring", Version: "1", Files: map[string]string{KeyringPath: "keys"}},
		debiantest.Package{Name: "debootstrap", Version: "1", Files: map[string]string{"usr/sbin/debootstrap": "#!/bin/sh\nDEF_MIRROR=\"http://mirror.test/debian\"\n"}})
	hostApt(t, m, "noble")
	mirror, keyring, err := queryHostArchive(t.Context(), t.TempDir(), privateConfig, "", nil)
	if err != nil || mirror != "http://mirror.test/debian" || string(keyring) != "keys" {
		t.Errorf("got %q, %q, %v; want the mirror and the keys of the two packages", mirror, keyring, err)
	}
}

func TestOpen_rejectsWrongKeyAndHidesPassword(t *testing.T) {
	m, other := debiantest.NewMirror(t), debiantest.NewMirror(t)
	m.Publish(t, "Debian", Suite)
	t.Setenv(mirrorVariable, strings.Replace(m.URL, "//", "//user:s3cret@", 1))
	t.Setenv(keyringVariable, other.Keyring)
	_, err := Open(t.Context(), t.TempDir())
	if err == nil || !strings.Contains(err.Error(), m.URL) || !strings.Contains(err.Error(), keyringVariable) || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("got %v, want an error with the mirror and the remedy, and without the password", err)
	}
	t.Setenv(keyringVariable, m.Keyring)
	if archive, err := Open(t.Context(), t.TempDir()); err != nil || archive.Mirror != m.URL {
		t.Errorf("with its own key: %+v, %v; want %s", archive, err, m.URL)
	}
}

func TestPickMirror(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ name, indexes, want string }{
		{"the main archive is taken, not those for updates and security before it",
			"Debian|stable-updates|main|http://mirror.test/debian/\nDebian|stable-security|main|http://mirror.test/security/\nDebian|stable|main|http://mirror.test/debian/\n",
			"http://mirror.test/debian/"},
		{"other vendors' archives are skipped", "Ubuntu|noble|main|http://mirror.test/ubuntu/\nNode Source|nodistro|main|https://node.test/\n", ""},
		{"only main has the servers", "Debian|stable|contrib|http://mirror.test/debian/\n", ""},
		{"a disc has no suite but its own", "Debian|stable|main|cdrom:[Debian]/\n", ""},
		{"cloud images name a list of mirrors", "Debian|stable|main|mirror+file:/etc/apt/mirrors/debian.list/\n", "mirror+file:/etc/apt/mirrors/debian.list/"},
		{"without lists there is no origin", "|||http://mirror.test/debian/\n", ""},
		{"nothing gives nothing", "", ""},
	} {
		if got := pickMirror(row.indexes); got != row.want {
			t.Errorf("%s: got %q, want %q", row.name, got, row.want)
		}
	}
}
