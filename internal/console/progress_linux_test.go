package console

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"spillway/internal/lifecycle"
	"spillway/internal/run"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

// pty is a pseudo-terminal with everything that was written to it.
type pty struct {
	master, slave *os.File
	columns       int

	mu  sync.Mutex
	raw bytes.Buffer
}

func openPTY(t *testing.T, columns int) *pty {
	t.Helper()
	p := &pty{master: must.Get(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))(t), columns: columns}
	fd := int(p.master.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: uint16(columns)}); err != nil {
		t.Fatal(err)
	}
	p.slave = must.Get(os.OpenFile(fmt.Sprintf("/dev/pts/%d", must.Get(unix.IoctlGetInt(fd, unix.TIOCGPTN))(t)), os.O_RDWR|unix.O_NOCTTY, 0))(t)
	done := make(chan struct{})
	go func() {
		defer close(done)
		buf := make([]byte, 4096)
		for {
			n, err := p.master.Read(buf)
			p.mu.Lock()
			p.raw.Write(buf[:n])
			p.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	t.Cleanup(func() { p.slave.Close(); <-done; p.master.Close() })
	return p
}

func (p *pty) output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.raw.String()
}

// screen returns the lines that a terminal shows for the output so far. Long lines wrap.
func (p *pty) screen() []string {
	lines, column := []string{""}, 0
	for _, r := range strings.ReplaceAll(p.output(), "\x1b[K", "\x00") {
		last := []rune(lines[len(lines)-1])
		switch {
		case r == '\r':
			column = 0
		case r == '\n':
			lines = append(lines, "")
		case r == 0:
			lines[len(lines)-1] = string(last[:column])
		case column == p.columns:
			lines, column = append(lines, string(r)), 1
		default:
			lines[len(lines)-1] = string(last[:column]) + string(r) + string(last[min(len(last), column+1):])
			column++
		}
	}
	return lines
}

// await waits until the screen has exactly these lines, each a regular expression.
func (p *pty) await(t *testing.T, want ...string) {
	t.Helper()
	matches := func(line, pattern string) bool { return regexp.MustCompile("^" + pattern + "$").MatchString(line) }
	for deadline := time.Now().Add(30 * time.Second); !slices.EqualFunc(p.screen(), want, matches); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("screen:\n%q\nwant:\n%q", p.screen(), want)
		}
	}
}

// panelOptions returns the options of a command whose standard output is the terminal.
func (p *pty) panelOptions(env map[string]string, secrets *secret.Set) PanelOptions {
	getenv := func(name string) string { return env[name] }
	return PanelOptions{Out: secrets.Documents(&Output{to: p.slave}), Getenv: getenv, Status: NewStatusLine(p.slave, getenv, secrets.Redact)}
}

func TestProgressBar_staysBelowWarningsAndIsErased(t *testing.T) {
	t.Parallel()
	terminal := openPTY(t, 80)
	o := terminal.panelOptions(map[string]string{"NO_COLOR": "1"}, &secret.Set{})
	p := NewPanel(o)
	p.BeginStep("run 1 of 4: 100 msg/s", 0, 4, 100*time.Hour)
	terminal.await(t, `\[ {16}\]  0%  \w+ left  run 1 of 4: 100 msg/s`)
	p.BeginStep("run 3 of 4: 400 msg/s", 2, 4, -1)
	const bar = `\[={8} {8}\] 50%  run 3 of 4: 400 msg/s`
	terminal.await(t, bar)
	p.Log(lifecycle.Routine, "provision: a virtual host")
	p.Log(lifecycle.Notice, "warning: from a run")
	p.Show(run.Progress{Phase: "load"})
	terminal.await(t, "warning: from a run", bar)
	stderr := o.Status.Above(terminal.slave)
	fmt.Fprintln(stderr, "spillway: warning: on stderr")
	fmt.Fprint(stderr, "in two ")
	fmt.Fprintln(stderr, "writes")
	terminal.await(t, "warning: from a run", "spillway: warning: on stderr", "in two writes", bar)
	p.Close()
	terminal.await(t, "warning: from a run", "spillway: warning: on stderr", "in two writes", "")
	if rest := strings.ReplaceAll(terminal.output(), eraseLine, ""); strings.Contains(rest, "\x1b") {
		t.Errorf("colours or other escape sequences: %q", rest)
	}
}

func TestProgressBar_erasedAtFirstInterrupt(t *testing.T) {
	t.Parallel()
	terminal, interrupted := openPTY(t, 30), make(chan struct{})
	o := terminal.panelOptions(nil, &secret.Set{})
	o.Interrupted = interrupted
	p := NewPanel(o)
	defer p.Close()
	p.BeginStep("run 2 of 4: workers.prefetch=32 workers.count=2", 1, 4, -1)
	terminal.await(t, "25%  run 2 of 4: workers.pr")
	terminal.master.WriteString("\x03")
	terminal.await(t, `25%  run 2 of 4: workers.pr\^C`) // the terminal discards pending output before it echoes
	close(interrupted)
	terminal.await(t, "interrupted: stopping.*", ".*", ".*abort", "")
	p.BeginStep("run 3 of 4", 2, 4, -1)
	p.Close()
	if strings.Contains(terminal.output(), "run 3") {
		t.Errorf("drawn after the interrupt: %q", terminal.output())
	}
}

func TestProgressBar_masksSecretBeforeTruncating(t *testing.T) {
	t.Parallel()
	terminal, secrets := openPTY(t, 30), &secret.Set{}
	secrets.ScanEnvironment([]string{"SPILLWAY_PASSWORD=correct-horse-battery-staple"})
	p := NewPanel(terminal.panelOptions(nil, secrets))
	defer p.Close()
	p.BeginStep("x correct-horse-battery-staple", 0, 1, -1)
	terminal.await(t, ` 0%  x [^c].*`)
}

func TestProgress_oneLinePerStepOnDumbTerminal(t *testing.T) {
	t.Parallel()
	terminal := openPTY(t, 80)
	p := NewPanel(terminal.panelOptions(map[string]string{"TERM": "dumb"}, &secret.Set{}))
	p.BeginStep("run 1 of 2", 0, 2, time.Minute)
	p.BeginStep("run 2 of 2", 1, 2, -1)
	p.Close()
	terminal.await(t, `run 1 of 2 \(about 1m0s left in total\)`, "run 2 of 2", "")
}

func TestProgress_silentIfQuiet(t *testing.T) {
	t.Parallel()
	terminal := openPTY(t, 80)
	o := terminal.panelOptions(nil, &secret.Set{})
	o.Quiet = true
	p := NewPanel(o)
	p.BeginStep("run 1 of 2", 0, 2, time.Minute)
	p.Close()
	fmt.Fprint(o.Out, "{}")
	terminal.await(t, "{}")
	if got := terminal.output(); got != "{}" {
		t.Errorf("output = %q, want the answer alone", got)
	}
}
