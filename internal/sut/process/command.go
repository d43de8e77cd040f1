package process

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
	"spillway/internal/validate/effects"
)

// Command is a completion.Counter. It runs service.done.command, which prints a line for each effect so far:
// the id or the business key of its message. Call Check, and set Span, before the first poll.
type Command struct {
	Run     string
	Args    []string
	Key     string  // service.done.key: the template of a business key, such as order-{{seq}}
	Service *Config // gives the command its directory, environment and {{log}}
	Timeout time.Duration
	Span    func() int64 // returns a bound above every sequence sent so far
	// Find returns the messages in which the placeholder {{uuid}} was filled with text. It may be nil.
	Find func(text string) []int64

	last        printed
	otherBefore int64               // lines of other text before the load
	highest     sparse.Table[int32] // the most effects that any call has printed, by sequence
}

// printed is the output of one call.
type printed struct {
	effects    sparse.Table[int32] // by sequence
	firstKey   string              // the first line with a key of this run
	keys       int64               // lines with a key of any run
	other      int64               // lines of other text
	firstOther string
}

const (
	// CommandTimeout is enough for the shell of a database to start on a busy machine.
	CommandTimeout = 10 * time.Second
	// maxOutput holds 1.8 million message ids.
	maxOutput = 64 << 20
	// Before and after the load, a command that fails gets further attempts. Its store may be starting,
	// or still be locked.
	commandAttempts, commandBackoff = 3, 500 * time.Millisecond
)

// loadSeqLimit is above the sequence numbers of every load. Higher ones belong to the trial request that a producer
// gets before the load.
const loadSeqLimit = 1 << 30

func commandError(format string, args ...any) error {
	return fmt.Errorf("service.done.command "+format, args...)
}

// Check runs the command before the load. It fails if the command already prints a key that this run will use, since
// that leftover of an earlier run would count as an effect.
func (c *Command) Check(ctx context.Context) error {
	p, err := c.read(ctx, commandAttempts)
	key, _ := envelope.ParseKey(c.Key) // validated with the profile
	hasLeftover := p.firstKey != "" && !key.UniqueToRun()
	if err == nil && hasLeftover {
		return commandError("prints the key %s before the first message was sent, since its store outlives a run; "+
			"put {{run}} into the key, in the message and in service.done.key, or empty the store in setup.command", quote(p.firstKey))
	}
	c.otherBefore = p.other
	return err
}

// Poll implements Counter. It returns a row for each message with a new effect. The rows have no time.
func (c *Command) Poll(ctx context.Context, last bool) (rows []completion.Row, err error) {
	attempts := 1
	if last {
		attempts = commandAttempts
	}
	p, err := c.read(ctx, attempts)
	if err != nil {
		return nil, err
	}
	for seq, n := range p.effects.All() {
		if n > c.highest.At(seq) {
			c.highest.Set(seq, n)
			rows = append(rows, completion.Row{Seq: seq})
		}
	}
	c.last = p
	return rows, nil
}

// read runs the command, and counts the effects of the messages that were sent.
func (c *Command) read(ctx context.Context, attempts int) (p printed, err error) {
	output, err := c.run(ctx)
	for attempt := 1; err != nil && attempt < attempts; attempt++ {
		if completion.IsPermanent(err) || !broker.Wait(ctx, commandBackoff) {
			break
		}
		output, err = c.run(ctx)
	}
	if err != nil {
		return p, err
	}
	p = c.parse(output)
	if p.other > 0 && p.keys == 0 { // nothing but other text: the command prints the wrong thing
		why := c.otherText(&p).Message()
		return p, completion.Permanent(errors.New(why))
	}
	return p, nil
}

func (c *Command) run(ctx context.Context) ([]byte, error) {
	program, err := c.program()
	if err != nil {
		return nil, completion.Permanent(commandError("cannot be run: %w", err))
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	stdout := &cappedBuffer{full: cancel}
	stderr := &child.Tail{}
	cmd := exec.CommandContext(limited, cmp.Or(program.Path, program.Args[0]), program.Args[1:]...)
	cmd.Dir = program.Dir
	cmd.Env = program.Env
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	cmd.WaitDelay = time.Second
	err = child.Run(cmd)
	isSilent := len(stdout.data) == 0 && stderr.String() == ""
	foundNothing := isSilent && cmd.ProcessState.ExitCode() == 1 // as grep exits without a match
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case stdout.overflowed:
		return nil, completion.Permanent(commandError("printed more than %d MiB; print only the ids, and leave out those of earlier runs", maxOutput>>20))
	case err == nil, foundNothing:
		return stdout.data, nil
	case limited.Err() != nil:
		return nil, completion.Permanent(commandError("did not finish within %v, and was killed; it must print the ids so far and exit", c.Timeout))
	case cmd.ProcessState == nil:
		return nil, completion.Permanent(commandError("cannot be started: %w; install the program, or give its path", err))
	default:
		return nil, commandError("failed with %w and the output %s; it must succeed from before the first message until after the service has exited, "+
			"so create its table or file in setup.command", err, quote(cmp.Or(stderr.String(), lastLine(stdout.data))))
	}
}

// program prepares the command to run in the service's checkout. withEngine adds the variables that a container client
// such as docker needs.
func (c *Command) program() (child.Program, error) {
	program := asInstance(child.Program{Args: c.Args, Env: c.Service.Env}, noInstance)
	program, err := c.Service.Checkout.program(withEngine(program))
	if err != nil {
		return program, err
	}
	program.Args, err = withLogs(program.Args, c.Service)
	return program, err
}

// withLogs replaces {{log}} with the paths of the service's logs. With two logs, ["cat", "{{log}}"] becomes
// ["cat", "/a.log", "/b.log"], and ["sh", "-c", "cat {{log}}"] becomes ["sh", "-c", "cat /a.log /b.log"].
func withLogs(args []string, service *Config) (replaced []string, err error) {
	if !slices.ContainsFunc(args, profile.LogPlaceholder.MatchString) {
		return args, nil
	}
	var paths, words []string
	for _, slot := range service.slots() {
		path, err := filepath.Abs(logPath(service.Dir, slot.label))
		if err != nil {
			return nil, err
		}
		if info, err := os.Stat(path); err == nil && info.Size() >= maxLog {
			return nil, errLogFull
		}
		paths = append(paths, path)
		words = append(words, profile.ShellWord(path))
	}
	for _, argument := range args {
		if argument != "" && profile.LogPlaceholder.FindString(argument) == argument {
			replaced = append(replaced, paths...)
		} else {
			replaced = append(replaced, profile.LogPlaceholder.ReplaceAllLiteralString(argument, strings.Join(words, " ")))
		}
	}
	return replaced, nil
}

var errLogFull = fmt.Errorf("{{log}} has reached its limit of %d MiB; make the service log less, or shorten the run", maxLog>>20)

// cappedBuffer keeps up to maxOutput bytes, and calls full if there are more.
type cappedBuffer struct {
	data       []byte
	overflowed bool
	full       func()
}

func (b *cappedBuffer) Write(p []byte) (int, error) {
	b.overflowed = b.overflowed || len(b.data)+len(p) > maxOutput
	if b.overflowed {
		b.full()
	} else {
		b.data = append(b.data, p...)
	}
	return len(p), nil
}

// parse sorts the lines of the output into keys or ids of this run, keys or ids of other runs, and other text. A line
// that names a message that was sent counts as one effect of that message.
func (c *Command) parse(output []byte) (p printed) {
	key, _ := envelope.ParseKey(c.Key) // validated with the profile
	seqOfKey := key.Matcher(c.Run)
	ofAnyRun := keyPattern(c.Key)
	span := int64(0)
	if c.Span != nil { // read after the command has run, so that it covers every line
		span = c.Span()
	}
	for line := range strings.Lines(string(output)) {
		line = strings.Trim(line, " \t\r\n\"'")
		seq, isKey := c.messageOf(line, seqOfKey, ofAnyRun)
		switch {
		case seq >= loadSeqLimit:
			p.keys++
		case seq >= 0:
			p.keys++
			p.firstKey = cmp.Or(p.firstKey, line)
		case line == "":
		case isKey: // of another run
			p.keys++
		default:
			p.other++
			p.firstOther = cmp.Or(p.firstOther, line)
		}
		if seq >= 0 && seq < span {
			p.effects.Set(seq, p.effects.At(seq)+1)
		}
	}
	return p
}

// messageOf returns the sequence number of the message that a line names by its key, its id or its {{uuid}}. seq is
// negative if the line names no message of this run. isKey reports whether the line is a key or an id of any run.
func (c *Command) messageOf(line string, seqOfKey func(string) int64, ofAnyRun *regexp.Regexp) (seq int64, isKey bool) {
	if seq = seqOfKey(line); seq >= 0 {
		return seq, true
	}
	if seq = completion.Sequence(c.Run, strings.ToLower(line)); seq >= 0 {
		return seq, true
	}
	isKey = ofAnyRun.MatchString(line)
	if isKey && c.Find != nil {
		if found := c.Find(line); len(found) == 1 {
			return found[0], true
		}
	}
	return envelope.NoSeq, isKey
}

// keyPattern matches the message ids and the keys of any run.
func keyPattern(template string) *regexp.Regexp {
	const id = `(?i:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})`
	key := quotedPlaceholder.ReplaceAllLiteralString(regexp.QuoteMeta(template), `(?:\d+|`+id+`)`)
	return regexp.MustCompile(`^(?:` + id + `|` + key + `)$`)
}

// quotedPlaceholder matches a placeholder such as {{run}} after regexp.QuoteMeta has escaped its braces.
var quotedPlaceholder = regexp.MustCompile(`\\\{\\\{[\w\s]*\\\}\\\}`)

func (c *Command) otherText(p *printed) result.Finding {
	return result.Finding{
		What: fmt.Sprintf("service.done.command printed %s, which is not %s", quote(p.firstOther), cmp.Or(c.Key, "a message id")),
		Fix:  "print one on each line and nothing else, or set service.done.key to the template of a business key",
	}
}

// quote shortens foreign text for a finding.
func quote(text string) string { return fmt.Sprintf("%.200q", text) }

func lastLine(text []byte) string {
	text = bytes.TrimSpace(text)
	return string(text[bytes.LastIndexByte(text, '\n')+1:])
}

// Count implements Counter. The lines of a message cannot differ, so each further one is a repeat.
func (c *Command) Count(seq int64) effects.Count {
	n := int(c.last.effects.At(seq))
	return effects.Count{Effects: n, Repeats: max(0, n-1)}
}

// Doubt implements Counter. It returns why an effect may have been missed, or the zero value. Other text that was
// already printed before the load, such as a heading, is no such reason.
func (c *Command) Doubt() result.Finding {
	if c.last.other > c.otherBefore {
		return c.otherText(&c.last)
	}
	for seq, n := range c.highest.All() {
		if c.last.effects.At(seq) < n {
			return result.Finding{
				What: fmt.Sprintf("service.done.command no longer prints an effect of message %d", seq),
				Fix:  "it must print all effects each time, without a limit or an expiry",
			}
		}
	}
	return result.Finding{}
}

// Report implements Counter.
func (c *Command) Report(_ *lifecycle.Facts, _ *result.Result, f *validate.Findings) {
	f.WarnOf(result.CodeEffectsUnread, c.Doubt())
}

// Close implements Counter.
func (*Command) Close() {}
