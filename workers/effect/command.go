package effect

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/sys/child"
)

// Command gives each delivery to a child process, one line for one delivery and one line back:
//
//	attempt TAB message id TAB body in JSON
//	ok | transient | permanent | refused, and a reason after a blank if there is one
//
// A child has one delivery at a time and stays for the next, so there are as many as handlers that work at once. One that ends, says
// nothing until the time is up, or says anything else is killed and replaced: what it might say later would be taken for the answer
// to another delivery.
type Command struct {
	argv []string

	mu     sync.Mutex // guards idle and closed
	idle   []*commandProcess
	closed bool

	started, died, silent, garbled atomic.Int64
	trouble                        atomic.Pointer[error] // why the last delivery that got no answer had none
}

// CommandCounts is what became of the children: how many were started, ended by themselves, gave no answer in time, and said what is
// no answer.
type CommandCounts struct{ Started, Died, Silent, Garbled int64 }

// Errors of a command, all of them of one attempt.
var (
	errDied    = errors.New("the command ended")
	errSilent  = errors.New("the command gave no answer in time")
	errNoFlush = errors.New("one that it wrote has to be flushed (in Python: print(answer, flush=True))")
	errNoEnd   = errors.New("it did not end the line")
	errGarbled = errors.New("the command said what is no answer; want ok, transient, permanent or refused")
	errNoChild = errors.New("the command cannot be started")
	errSaid    = errors.New("the command said")
)

// NewCommand returns calls of a program with its arguments. Nothing is started yet.
func NewCommand(argv []string) *Command { return &Command{argv: argv} }

// Counts returns what became of the children so far.
func (c *Command) Counts() CommandCounts {
	return CommandCounts{c.started.Load(), c.died.Load(), c.silent.Load(), c.garbled.Load()}
}

// Trouble returns why the last delivery that got no answer had none; nil when all had one.
func (c *Command) Trouble() error {
	if why := c.trouble.Load(); why != nil {
		return *why
	}
	return nil
}

// Do implements Effect.
func (c *Command) Do(ctx context.Context, call Call) Answer {
	answer, answered := c.do(ctx, call)
	if !answered {
		c.trouble.Store(&answer.Err)
	}
	return answer.normalised()
}

// do calls once; answered is false when the answer is not the command's own.
func (c *Command) do(ctx context.Context, call Call) (answer Answer, answered bool) {
	line, err := call.line()
	if err != nil {
		return Answer{Outcome: Permanent, Err: err}, true
	}
	k, err := c.take()
	if err != nil {
		return Answer{Outcome: Transient, Err: fmt.Errorf("%w: %w", errNoChild, err)}, false
	}
	release := context.AfterFunc(ctx, k.kill)
	said, err := k.ask(line)
	inTime := release()
	answer, answered = c.answer(said)
	switch {
	case !inTime:
		c.silent.Add(1)
		answer = Answer{Outcome: Transient, Err: k.silence(said)}
	case err == nil && !answered:
		c.garbled.Add(1)
		answer = Answer{Outcome: Unknown, Err: fmt.Errorf("%w: %q", errGarbled, said)}
	case err != nil:
		c.died.Add(1)
		answer = Answer{Outcome: Transient, Err: k.end()}
	default:
		c.giveBack(k)
		return answer, true
	}
	k.kill()
	return answer, false
}

// line writes a delivery as one line; a body may come from others, with line breaks between its parts.
func (c *Call) line() ([]byte, error) {
	line := bytes.NewBufferString(strconv.Itoa(c.Attempt) + "\t" + c.MessageID + "\t")
	if err := json.Compact(line, c.Body); err != nil {
		return nil, fmt.Errorf("the body is no JSON: %w", err)
	}
	line.WriteByte('\n')
	return line.Bytes(), nil
}

// answer reads what a child said; ok is false for what is no answer.
func (c *Command) answer(said string) (a Answer, ok bool) {
	word, reason, _ := strings.Cut(strings.TrimSpace(said), " ")
	switch word {
	case "ok":
		return Answer{Outcome: Done}, true
	case "transient":
		a.Outcome = Transient
	case "permanent":
		a.Outcome = Permanent
	case "refused":
		a.Outcome = Refused
	default:
		return Answer{}, false
	}
	if reason == "" {
		reason = word
	}
	a.Err = fmt.Errorf("%w: %s", errSaid, reason)
	return a, true
}

// take returns a child that nobody uses, or a new one.
func (c *Command) take() (*commandProcess, error) {
	c.mu.Lock()
	if n := len(c.idle); n > 0 {
		k := c.idle[n-1]
		c.idle = c.idle[:n-1]
		c.mu.Unlock()
		return k, nil
	}
	c.mu.Unlock()
	c.started.Add(1)
	return startChild(c.argv)
}

func (c *Command) giveBack(k *commandProcess) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		k.kill()
		return
	}
	c.idle = append(c.idle, k)
}

// Close implements Effect: it lets the children end by the end of their input, and kills those that do not.
func (c *Command) Close() {
	c.mu.Lock()
	children := c.idle
	c.idle, c.closed = nil, true
	c.mu.Unlock()
	for _, k := range children {
		_ = k.in.Close()
	}
	timer := time.NewTimer(endTimeout)
	defer timer.Stop()
	for _, k := range children {
		select {
		case <-k.over:
		case <-timer.C:
			timer.Reset(0) // the others have had their time too
		}
		k.kill()
	}
}

// endTimeout is how long children may take to end after the last delivery.
const endTimeout = 2 * time.Second

// answerLine is how much of an answer is kept: the word and the beginning of its reason.
const answerLine = 4096

// commandProcess is one process. Its user owns it; kill may be called by anybody.
type commandProcess struct {
	cmd   *exec.Cmd
	in    io.WriteCloser
	out   *os.File
	lines *bufio.Reader
	words child.Tail    // of its standard error
	over  chan struct{} // closed when it has ended
	how   error         // it ended; read it after over
	once  sync.Once
}

func startChild(argv []string) (*commandProcess, error) {
	k := &commandProcess{cmd: exec.CommandContext(context.Background(), argv[0], argv[1:]...), over: make(chan struct{})} // kill ends it, with its group
	k.cmd.Env = environment()
	k.cmd.Stderr = &k.words
	k.cmd.WaitDelay = endTimeout // a grandchild that lives on may hold the standard error
	var err error
	if k.in, err = k.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	read, write, err := os.Pipe() // not StdoutPipe: Wait would close it before the last answer was read
	if err != nil {
		return nil, err
	}
	k.out, k.lines, k.cmd.Stdout = read, bufio.NewReaderSize(read, answerLine), write
	ended, err := child.Start(k.cmd)
	_ = write.Close() // the child has its own
	if err != nil {
		_ = read.Close()
		return nil, err
	}
	go func() {
		k.how = <-ended
		close(k.over)
	}()
	return k, nil
}

// environment is what a command gets of ours: where programs are, and how to speak to people. Passwords are in other variables.
// Python is told not to keep its answers back, as it does with whatever is written to a pipe.
func environment() []string {
	kept := []string{"PYTHONUNBUFFERED=1"}
	for _, name := range []string{"PATH", "PYTHONPATH", "HOME", "TMPDIR", "LANG", "LC_ALL", "TZ"} {
		if value, ok := os.LookupEnv(name); ok {
			kept = append(kept, name+"="+value)
		}
	}
	return kept
}

// ask writes a delivery and reads the line that comes back, of which it returns the first answerLine bytes.
func (k *commandProcess) ask(line []byte) (said string, err error) {
	if _, err := k.in.Write(line); err != nil {
		return "", err
	}
	first, err := k.lines.ReadSlice('\n')
	said = strings.ToValidUTF8(string(first), "")
	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = k.lines.ReadSlice('\n')
	}
	return said, err
}

// silence says why a child may have given no answer, by what it said instead.
func (k *commandProcess) silence(said string) error {
	err := fmt.Errorf("%w; %w", errSilent, errNoFlush)
	if said != "" {
		err = fmt.Errorf("%w: it said %q, and %w", errSilent, said, errNoEnd)
	}
	if last := k.words.String(); last != "" {
		err = fmt.Errorf("%w; its standard error ends with: %s", err, last)
	}
	return err
}

// kill ends the child with all that it has started, and whoever waits for its answer.
func (k *commandProcess) kill() {
	k.once.Do(func() {
		child.KillGroup(k.cmd)
		_ = k.in.Close()
		_ = k.out.Close()
	})
}

// end says how a child ended that has closed its output.
func (k *commandProcess) end() error {
	select {
	case <-k.over:
	case <-time.After(endTimeout):
		return fmt.Errorf("%w its output", errDied)
	}
	how := "exit status 0"
	if k.how != nil {
		how = k.how.Error()
	}
	if last := k.words.String(); last != "" {
		how += ": " + last
	}
	return fmt.Errorf("%w: %s", errDied, how)
}
