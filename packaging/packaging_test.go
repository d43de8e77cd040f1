// Package packaging holds the scripts that install and package spillway. Its tests run them on the
// binary from `make build`.
package packaging

import (
	"bytes"
	"debug/buildinfo"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

const binary = "../bin/spillway"

// run runs a command with additional environment variables and returns its output.
func run(t *testing.T, environment []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), environment...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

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
	if testing.Short() {
		t.Skip("make test-all: long scenarios")
	}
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

func TestUninstall_removesInstalledFiles(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	place := []string{"DESTDIR=" + to, "PREFIX=/opt/x"}
	run(t, place, "./install.sh")
	if said, want := run(t, nil, filepath.Join(to, "opt/x/bin/spillway"), "version"), run(t, nil, binary, "version"); said != want {
		t.Errorf("the installed one says %q, want %q", said, want)
	}
	page, err := os.ReadFile(filepath.Join(to, "opt/x/share/man/man1/spillway-run.1"))
	if err != nil || !bytes.Contains(page, []byte("results/<run-id>")) {
		t.Errorf("%v: the manual page leaves out where results go", err)
	}
	checkManual(t, filepath.Join(to, "opt/x"))
	checkCompose(t, filepath.Join(to, "opt/x/share/doc/spillway/docker-compose.yml"))
	run(t, place, "./install.sh", "remove")
	if left := run(t, nil, "find", to, "-type", "f"); left != "" {
		t.Errorf("left:\n%s", left)
	}
}

// relativeLink matches a Markdown link without a scheme, and captures its file.
var relativeLink = regexp.MustCompile(`\]\(([^):#\s]+)[)#]`)

// checkManual validates the installed examples outside the checkout, and follows the links of all
// installed pages.
func checkManual(t *testing.T, prefix string) {
	t.Helper()
	docs := filepath.Join(prefix, "share/doc/spillway")
	for _, example := range []string{"inventory", "inventory-python", "spring", "celery", "dramatiq", "nestjs", "watermill"} {
		run(t, nil, filepath.Join(prefix, "bin/spillway"), "profile", "validate", filepath.Join(docs, "examples", example, "spillway.yaml"))
	}
	for page := range strings.Lines(run(t, nil, "find", docs, "-name", "*.md")) {
		page = strings.TrimSuffix(page, "\n")
		for _, link := range relativeLink.FindAllSubmatch(must.Get(os.ReadFile(page))(t), -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), string(link[1]))); err != nil {
				t.Errorf("%s links to %s, which is not installed; name it without a link, or add it to install.sh", strings.TrimPrefix(page, docs+"/"), link[1])
			}
		}
	}
}

// composePath matches a file that a Compose file includes, or a relative path that it mounts.
var composePath = regexp.MustCompile(`(?m)^ +- (?:([\w/]+\.yml)$|(\./[^:]+):)`)

// checkCompose checks that an installed Compose file has all that it includes or mounts.
func checkCompose(t *testing.T, file string) {
	t.Helper()
	paths := composePath.FindAllStringSubmatch(string(must.Get(os.ReadFile(file))(t)), -1)
	if len(paths) < 3 {
		t.Errorf("%s names only %q", file, paths)
	}
	for _, path := range paths {
		if included := path[1]; included != "" {
			checkCompose(t, filepath.Join(filepath.Dir(file), included))
		} else if _, err := os.Stat(filepath.Join(filepath.Dir(file), path[2])); err != nil {
			t.Errorf("%s mounts %s, which is not installed", file, path[2])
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
	if testing.Short() {
		t.Skip("make test-all: long scenarios")
	}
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

// The test runs tools/needs.sh with only some programs in PATH.
func TestNeeds_namesMissingPrograms(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		programs map[string]string // fake programs, by name
		want     string            // "" if nothing is missing
	}{
		"no Go":                {nil, "apt install -t bookworm-backports golang-go"},
		"a Go that is too old": {map[string]string{"go": "echo go version go1.19.8 linux/amd64"}, "too old: go1.19.8"},
		"Go and nothing else":  {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := t.TempDir()
			for _, tool := range []string{"bash"} {
				found := must.Get(exec.LookPath(tool))(t)
				must.Do(t, os.Symlink(found, filepath.Join(path, tool)))
			}
			made := map[string]string{"go": "echo go version go1.24.1 linux/amd64"}
			if name == "no Go" {
				delete(made, "go")
			}
			maps.Copy(made, row.programs)
			for program, text := range made {
				_ = os.Remove(filepath.Join(path, program)) // the real one, if installed
				writeProgram(t, filepath.Join(path, program), "#!"+filepath.Join(path, "bash")+"\n"+text+"\n")
			}
			cmd := exec.CommandContext(t.Context(), "../tools/needs.sh")
			cmd.Env = []string{"PATH=" + path, "HOME=" + path}
			out, err := cmd.CombinedOutput()
			if (err == nil) != (row.want == "") || !strings.Contains(string(out), row.want) {
				t.Errorf("got %v and %q, want %q", err, out, row.want)
			}
		})
	}
}

// writeProgram writes a script while no process is being started. A forked child would hold the
// file open for writing until its exec, and until then the kernel refuses to run the script
// (ETXTBSY).
func writeProgram(t *testing.T, path, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must.Do(t, os.WriteFile(path, []byte(text), 0o755))
}
