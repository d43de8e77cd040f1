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

// Command passes each delivery to a child process, with one line per request and one per response:
//
//	attempt TAB message id TAB body in JSON
//	ok | transient | permanent | refused, optionally followed by a space and a reason
//
// A child handles one delivery at a time and is reused, so there are as many children as concurrent
// handlers. A child that exits, times out or gives an invalid response is killed and replaced,
// because its later output would be mistaken for the response to another delivery.
type Command struct {
	argv []string

	mu     sync.Mutex // guards idle and closed
	idle   []*commandProcess
	closed bool

	started, died, timedOut, invalid atomic.Int64
	lastErr                          atomic.Pointer[error] // why the last call without a valid response failed
}

// CommandCounts counts the child processes that were started (Started), exited on their own (Died),
// timed out (Silent), and gave an invalid response (Garbled).
type CommandCounts struct{ Started, Died, Silent, Garbled int64 }

// Errors of a single call of a command.
var (
	errDied            = errors.New("the command ended")
	errTimeout         = errors.New("the command did not respond in time")
	errNoFlush         = errors.New("it must flush each response (in Python: print(response, flush=True))")
	errNoNewline       = errors.New("did not end the line")
	errInvalidResponse = errors.New("invalid response from command; want ok, transient, permanent or refused")
	errCannotStart     = errors.New("the command cannot be started")
	errResponse        = errors.New("the command responded")
)

// NewCommand returns an effect that runs argv. Processes are started on demand.
func NewCommand(argv []string) *Command { return &Command{argv: argv} }

// Counts returns the counters so far.
func (c *Command) Counts() CommandCounts {
	return CommandCounts{c.started.Load(), c.died.Load(), c.timedOut.Load(), c.invalid.Load()}
}

// Trouble returns the error of the last call that got no valid response, or nil if there was none.
func (c *Command) Trouble() error {
	if err := c.lastErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Do passes the call to an idle or new child process, and waits for its response. It implements
// Effect.
func (c *Command) Do(ctx context.Context, call Call) Answer {
	answer, responded := c.do(ctx, call)
	if !responded {
		c.lastErr.Store(&answer.Err)
	}
	return answer
}

// do makes one call. responded is false if the command gave no valid response.
func (c *Command) do(ctx context.Context, call Call) (answer Answer, responded bool) {
	line, err := call.line()
	if err != nil {
		return Answer{Outcome: Permanent, Err: err}, true
	}

	proc, err := c.acquire()
	if err != nil {
		return Answer{Outcome: Transient, Err: fmt.Errorf("%w: %w", errCannotStart, err)}, false
	}

	cancelKill := context.AfterFunc(ctx, proc.kill)
	response, err := proc.roundTrip(line)
	inTime := cancelKill()
	answer, responded = c.parseResponse(response)
	switch {
	case !inTime:
		c.timedOut.Add(1)
		answer = Answer{Outcome: Transient, Err: proc.timeoutError(response)}
	case err == nil && !responded:
		c.invalid.Add(1)
		answer = Answer{Outcome: Unknown, Err: fmt.Errorf("%w: %q", errInvalidResponse, response)}
	case err != nil:
		c.died.Add(1)
		answer = Answer{Outcome: Transient, Err: proc.exitError()}
	default:
		c.release(proc)
		return answer, true
	}

	proc.kill()
	return answer, false
}

// line encodes a call as one line. It compacts the body, which may contain line breaks.
func (c *Call) line() ([]byte, error) {
	line := bytes.NewBufferString(strconv.Itoa(c.Attempt) + "\t" + c.MessageID + "\t")
	if err := json.Compact(line, c.Body); err != nil {
		return nil, fmt.Errorf("the body is not valid JSON: %w", err)
	}
	line.WriteByte('\n')
	return line.Bytes(), nil
}

// parseResponse parses a child's response line; ok is false if it is invalid.
func (c *Command) parseResponse(response string) (a Answer, ok bool) {
	word, reason, _ := strings.Cut(strings.TrimSpace(response), " ")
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
	a.Err = fmt.Errorf("%w: %s", errResponse, reason)
	return a, true
}

// acquire returns an idle child, or starts a new one.
func (c *Command) acquire() (*commandProcess, error) {
	c.mu.Lock()
	if n := len(c.idle); n > 0 {
		proc := c.idle[n-1]
		c.idle = c.idle[:n-1]
		c.mu.Unlock()
		return proc, nil
	}
	c.mu.Unlock()
	c.started.Add(1)
	return startChild(c.argv)
}

func (c *Command) release(proc *commandProcess) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		proc.kill()
		return
	}
	c.idle = append(c.idle, proc)
}

// Close implements Effect. It closes the children's stdin, and kills those that do not exit in
// time.
func (c *Command) Close() {
	c.mu.Lock()
	children := c.idle
	c.idle = nil
	c.closed = true
	c.mu.Unlock()

	for _, proc := range children {
		_ = proc.in.Close()
	}

	timer := time.NewTimer(exitTimeout)
	defer timer.Stop()

	for _, proc := range children {
		select {
		case <-proc.exited:
		case <-timer.C:
			timer.Reset(0) // the timeout has expired for the others, too
		}
		proc.kill()
	}
}

// exitTimeout is how long children may take to exit after the last delivery.
const exitTimeout = 2 * time.Second

// maxResponseLine is how much of a response is kept, in bytes: the keyword and the start of the
// reason.
const maxResponseLine = 4096

// commandProcess is one child process. The caller that acquired it owns it, but any goroutine may
// call kill.
type commandProcess struct {
	cmd     *exec.Cmd
	in      io.WriteCloser
	out     *os.File
	lines   *bufio.Reader
	stderr  child.Tail    // end of the child's standard error
	exited  chan struct{} // closed when the child has exited
	waitErr error         // result of Wait; valid once exited is closed
	once    sync.Once
}

func startChild(argv []string) (*commandProcess, error) {
	proc := &commandProcess{cmd: exec.CommandContext(context.Background(), argv[0], argv[1:]...), exited: make(chan struct{})} // no deadline: commandProcess.kill ends the whole process group
	proc.cmd.Env = environment()
	proc.cmd.Stderr = &proc.stderr
	proc.cmd.WaitDelay = exitTimeout // a surviving grandchild may keep standard error open

	var err error
	if proc.in, err = proc.cmd.StdinPipe(); err != nil {
		return nil, err
	}

	read, write, err := os.Pipe() // not StdoutPipe: Wait would close it before the last response is read
	if err != nil {
		return nil, err
	}

	proc.out = read
	proc.lines = bufio.NewReaderSize(read, maxResponseLine)
	proc.cmd.Stdout = write
	ended, err := child.Start(proc.cmd)
	_ = write.Close() // the child has its own copy

	if err != nil {
		_ = read.Close()
		return nil, err
	}

	go func() {
		proc.waitErr = <-ended
		close(proc.exited)
	}()
	return proc, nil
}

// environment returns the variables that a command inherits: paths, locale and time zone. Other
// variables may hold passwords. PYTHONUNBUFFERED keeps Python from buffering its responses, as it
// does for a pipe.
func environment() []string {
	kept := []string{"PYTHONUNBUFFERED=1"}
	for _, name := range []string{"PATH", "PYTHONPATH", "HOME", "TMPDIR", "LANG", "LC_ALL", "TZ"} {
		if value, ok := os.LookupEnv(name); ok {
			kept = append(kept, name+"="+value)
		}
	}
	return kept
}

// roundTrip writes a request line and returns the first maxResponseLine bytes of the response line.
func (p *commandProcess) roundTrip(line []byte) (response string, err error) {
	if _, err := p.in.Write(line); err != nil {
		return "", err
	}
	first, err := p.lines.ReadSlice('\n')
	response = strings.ToValidUTF8(string(first), "")
	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = p.lines.ReadSlice('\n')
	}
	return response, err
}

// timeoutError explains a timeout, using any partial response.
func (p *commandProcess) timeoutError(response string) error {
	err := fmt.Errorf("%w; %w", errTimeout, errNoFlush)
	if response != "" {
		err = fmt.Errorf("%w: it wrote %q, but %w", errTimeout, response, errNoNewline)
	}
	if last := p.stderr.String(); last != "" {
		err = fmt.Errorf("%w; its standard error ends with: %s", err, last)
	}
	return err
}

// kill terminates the child and its descendants, and unblocks a pending roundTrip.
func (p *commandProcess) kill() {
	p.once.Do(func() {
		child.KillGroup(p.cmd)
		_ = p.in.Close()
		_ = p.out.Close()
	})
}

// exitError describes the exit of a child that has closed its output.
func (p *commandProcess) exitError() error {
	select {
	case <-p.exited:
	case <-time.After(exitTimeout):
		return fmt.Errorf("%w its output", errDied)
	}

	status := "exit status 0"
	if p.waitErr != nil {
		status = p.waitErr.Error()
	}
	if last := p.stderr.String(); last != "" {
		status += ": " + last
	}
	return fmt.Errorf("%w: %s", errDied, status)
}
