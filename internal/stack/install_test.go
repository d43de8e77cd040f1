//go:build linux && all

package stack

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/stack/debian"
	"spillway/internal/stack/debian/debiantest"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// machine has an empty cache, and a mirror whose Prometheus is a stub.
type machine struct {
	t             *testing.T
	mirror        *debiantest.Mirror
	cache, shared string
	env           []string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{t: t, mirror: debiantest.NewMirror(t), cache: filepath.Join(openTempDir(t), "a b's"), shared: filepath.Join(openTempDir(t), "spillway")}
	m.offer("3.5.3")
	return m
}

var stubFiles = map[string]string{"usr/bin/prometheus": "\x7fELF", "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2": ""}

func (m *machine) offer(version string) {
	m.mirror.Publish(m.t, "Debian", debian.Suite, debiantest.Package{Name: "prometheus", Version: version, Files: stubFiles})
}

func (m *machine) root() string { return filepath.Join(m.cache, "spillway", rootName) }

func (m *machine) command(argument string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], argument)
	cmd.Env = slices.Concat(cleanEnvironment(), []string{
		machineVariable + "=" + m.shared, "XDG_CACHE_HOME=" + m.cache, "SUDO_UID=",
		"SPILLWAY_DEBIAN_MIRROR=" + m.mirror.URL, "SPILLWAY_DEBIAN_KEYRING=" + m.mirror.Keyring,
	}, m.env)
	return cmd
}

// expect runs the command, and checks its outcome and parts of its output.
func (m *machine) expect(argument string, succeeds bool, parts ...string) {
	m.t.Helper()
	output, err := m.command(argument).CombinedOutput()
	if (err == nil) != succeeds || slices.ContainsFunc(parts, func(part string) bool { return !bytes.Contains(output, []byte(part)) }) {
		m.t.Fatalf("%s: %v, want success %v and %q in:\n%s", argument, err, succeeds, parts, output)
	}
}

// has checks the root's entries, apart from its lock.
func (m *machine) has(want ...string) {
	m.t.Helper()
	got := must.Get(fs.Glob(os.DirFS(m.root()), "*"))(m.t)
	if got = slices.DeleteFunc(got, func(name string) bool { return name == "lock" }); !slices.Equal(got, want) {
		m.t.Errorf("the root has %v, want %v", got, want)
	}
}

// held starts an installation, and returns once its download is blocked at the mirror.
func (m *machine) held() *exec.Cmd {
	m.t.Helper()
	before, cmd := m.mirror.Downloads.Load(), m.command("install")
	must.Do(m.t, cmd.Start())
	m.t.Cleanup(func() { _ = cmd.Process.Kill() })
	eventually(m.t, func() bool { return m.mirror.Downloads.Load() > before })
	return cmd
}

func TestInstall_sharedRegardlessOfUmask(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.expect("try", true)
	m.has()
	m.expect("install", true, "installing prometheus from Debian forky into "+m.root(), "downloading from "+m.mirror.URL)
	m.expect("install", true, "root: Debian forky in "+m.root())
	m.has("forky-prometheus")
	if n := m.mirror.Downloads.Load(); n != 1 {
		t.Errorf("%d downloads, want 1", n)
	}
	must.Do(t, filepath.WalkDir(filepath.Join(m.root(), "forky-prometheus"), func(path string, entry fs.DirEntry, err error) error {
		if mode := must.Get(entry.Info())(t).Mode(); mode&0o004 == 0 || mode>>6&1 != mode&1 {
			t.Errorf("%s has mode %v, want others to read and execute what its owner does", path, mode)
		}
		return err
	}))

	must.Do(t, os.Rename(filepath.Dir(m.root()), m.shared)) // as if root had installed it
	m.expect("install", true, "root: Debian forky in "+filepath.Join(m.shared, rootName))
	m.has()
}

func TestInstall_rejectsOlderServer(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.offer("2.53.3")
	for _, argument := range []string{"try", "install"} {
		m.expect(argument, false, "does not offer prometheus (>= 3)", "Or use other servers: --source host")
		m.has()
	}
}

func TestInstall_omitsPrometheusThatIsNotOffered(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	files := map[string]string{"usr/sbin/nats-server": "\x7fELF", "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2": ""}
	m.mirror.Publish(t, "Debian", debian.Suite, debiantest.Package{Name: "nats-server", Version: "2.15", Files: files})
	m.expect("optional", true, "warning: Prometheus could not be installed")
	m.has("forky-jetstream")
	m.expect("install", false, "does not offer prometheus")
}

func TestInstall_recoversAfterMirrorFailure(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.env = []string{"SPILLWAY_DEBIAN_MIRROR=" + m.mirror.URL + "/absent"}
	for _, argument := range []string{"try", "install"} {
		m.expect(argument, false, "fetch the package lists of Debian forky from "+m.mirror.URL+"/absent", "does not have a Release file", "SPILLWAY_DEBIAN_MIRROR", "--source host")
		m.has()
	}
	m.env = nil
	m.expect("install", true)
	m.has("forky-prometheus")
}

func TestInstall_interruptLeavesNoProcess(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	release := m.mirror.Hold()
	for _, row := range []struct {
		signal os.Signal
		left   []string
	}{{os.Interrupt, nil}, {os.Kill, []string{"scratch"}}} {
		cmd := m.held()
		pids := child.Descendants(cmd.Process.Pid)
		must.Do(t, cmd.Process.Signal(row.signal))
		if err := cmd.Wait(); err == nil || len(pids) == 0 {
			t.Errorf("after %v: %v with processes %v, want a failure, and apt among them", row.signal, err, pids)
		}
		eventually(t, allGone(pids))
		m.has(row.left...)
	}
	release()
	m.expect("install", true)
	m.has("forky-prometheus")
}

func TestInstall_concurrentDownloadsOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	release := m.mirror.Hold()
	first, second := m.held(), m.command("install")
	log := must.Get(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	defer log.Close()
	second.Stdout = log
	must.Do(t, second.Start())
	eventually(t, func() bool { return strings.Contains(tail(log.Name(), 1), "waiting for it") })
	release()
	if one, other := first.Wait(), second.Wait(); one != nil || other != nil || m.mirror.Downloads.Load() != 1 {
		t.Errorf("they end with %v and %v after %d downloads, want success after 1", one, other, m.mirror.Downloads.Load())
	}
}

func TestInstall_unusableCache(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	good := m.cache
	m.cache = good + ":c"
	m.expect("install", false, "the path contains ':'", "XDG_CACHE_HOME")
	m.cache = good
	must.Do(t, os.WriteFile(m.cache, nil, 0o755)) // unlike permissions, this stops root too
	must.Do(t, os.Chmod(m.cache, 0o755))
	m.expect("install", false, "cannot write to "+m.root(), "XDG_CACHE_HOME")
	if err := checkSpace(t.TempDir(), 1<<40); err == nil || !strings.Contains(err.Error(), "MB free, and 1099511627776 MB are needed") {
		t.Errorf("a disk that is too small gives %v", err)
	}
}
