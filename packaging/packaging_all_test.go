//go:build all

package packaging

import (
	"bytes"
	"debug/buildinfo"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// files returns the contents of a directory's files by name.
func files(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	found := must.Get(os.ReadDir(dir))(t)
	all := map[string][]byte{}
	for _, file := range found {
		all[file.Name()] = must.Get(os.ReadFile(filepath.Join(dir, file.Name())))(t)
	}
	return all
}

// maxBytes is the maximum size of a package.
const maxBytes = 25e6

func TestPackages_completeAndReproducible(t *testing.T) {
	t.Parallel()
	first, second := t.TempDir(), t.TempDir()
	run(t, nil, "./package.sh", first)
	run(t, nil, "./package.sh", second)
	again := files(t, second)
	if len(again) != 2 {
		t.Fatalf("made %d files, want a .deb and a .tar.gz", len(again))
	}
	for name, data := range files(t, first) {
		if !bytes.Equal(data, again[name]) {
			t.Errorf("%s is another one the second time", name)
		}
		if len(data) > maxBytes {
			t.Errorf("%s has %d bytes, want %.0f at most", name, len(data), maxBytes)
		}
		file, list, ends := filepath.Join(first, name), []string{"tar", "-tzf"}, []string{
			"/bin/spillway", "/man1/spillway.1", "/man1/spillway-run.1", "/completions/spillway", "/_spillway", "/spillway.fish", "/CHANGELOG.md", "/copyright",
		}
		if strings.HasSuffix(name, ".deb") {
			list, ends = []string{"dpkg-deb", "--contents"}, []string{
				"/usr/bin/spillway", "/man1/spillway.1.gz", "/man1/spillway-run.1.gz", "/bash-completion/completions/spillway", "/vendor-completions/_spillway",
				"/vendor_completions.d/spillway.fish", "/changelog.gz", "/changelog.Debian.gz", "/copyright", "/var/cache/spillway/",
			}
		}
		inside := run(t, nil, list[0], append(list[1:], file)...)
		for _, end := range append(ends, "/spillway/README.md", "/spillway/docs/reference/faults.md", "/spillway/examples/inventory/spillway.yaml", "/spillway/environment.yml") {
			if !strings.Contains(inside, end+"\n") {
				t.Errorf("%s has no %s", name, end)
			}
		}
	}
}

// checkLicences checks that the shipped licence texts cover the modules in the binary.
func checkLicences(t *testing.T, texts string) {
	t.Helper()
	info := must.Get(buildinfo.ReadFile(binary))(t)
	for _, module := range info.Deps {
		if !strings.Contains(texts, "\n"+module.Path+" "+module.Version+", ") {
			t.Errorf("%s %s has no text; if go.mod has another version, run `make build`", module.Path, module.Version)
		}
	}
	for _, part := range []string{"\nspillway\n", "\nuPlot, ", "\nThe Go runtime ", ", NOTICE\n"} {
		if !strings.Contains(texts, part) {
			t.Errorf("there is no part %q", part)
		}
	}
}

// The test also unpacks and uninstalls the archive, which must hold the licence of every linked
// module.
func TestPackage_buildsArchiveWithoutDpkg(t *testing.T) {
	t.Parallel()
	programs, made, to := t.TempDir(), t.TempDir(), t.TempDir()
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		found, _ := os.ReadDir(dir) // a directory in PATH need not exist
		for _, program := range found {
			if !strings.HasPrefix(program.Name(), "dpkg") {
				_ = os.Symlink(filepath.Join(dir, program.Name()), filepath.Join(programs, program.Name())) // the first program of a name wins
			}
		}
	}
	run(t, []string{"PATH=" + programs}, "./package.sh", made)
	archives, err := filepath.Glob(filepath.Join(made, "*"))
	if err != nil || len(archives) != 1 || !strings.HasSuffix(archives[0], ".tar.gz") {
		t.Fatalf("made %v, %v; want a .tar.gz alone", archives, err)
	}
	run(t, nil, "tar", "-C", to, "--strip-components=1", "-xzf", archives[0])
	run(t, nil, filepath.Join(to, "bin/spillway"), "version")
	checkLicences(t, run(t, nil, "cat", filepath.Join(to, "share/doc/spillway/copyright")))
	run(t, []string{"PREFIX=" + to}, "./install.sh", "remove")
	if left := run(t, nil, "find", to, "-type", "f"); left != "" {
		t.Errorf("left:\n%s", left)
	}
}
