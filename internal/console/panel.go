package console

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/report/live"
	"spillway/internal/run"
)

// Panel displays a run's progress: on a terminal as a few lines redrawn each second, in a pipe as
// one line per pipeInterval and phase. Commands with several runs call BeginStep and get a
// progress bar instead. It is safe for concurrent use.
//
// One goroutine does all output, so that a stalled reader (a full pipe, Ctrl-S) cannot block the
// run's measurements or faults. Log lines that overflow the buffer are dropped and counted, and
// only the latest state is kept.
type Panel struct {
	out      io.Writer
	terminal bool
	quiet    bool

	everySecond    atomic.Bool // a pipe gets every state
	expectsBacklog atomic.Bool // the runs are not meant to drain

	logs     chan string       // capacity logBuffer
	states   chan run.Progress // capacity 1: the latest state
	dropped  atomic.Int64
	stopOnce sync.Once
	stop     chan struct{}
	done     chan struct{}

	status      *StatusLine                  // for the progress bar; nil in a pipe
	step        atomic.Pointer[progressStep] // nil for a single run
	stepChanged chan struct{}                // capacity 1: a pending redraw
	shown       sync.Map                     // log lines that are shown only once
	showFaults  bool                         // show fault lines in a series too; drills need them
	interrupted <-chan struct{}

	page    *live.Page // the live page of --ui, or nil; also receives the log; set before the run starts
	pageURL string     // set together with page

	drawnLines int      // lines on the screen; only the output goroutine uses this field and those below
	lines      []string // the panel's current lines
	stopping   bool     // after Ctrl-C
	lastPiped  run.Progress
}

// logBuffer is the capacity of Panel.logs, in lines: enough for the log of a run with a fault, plus
// a minute of progress lines in a pipe.
const logBuffer = 256

// PanelOptions configure a Panel.
type PanelOptions struct {
	Out         io.Writer
	Getenv      func(string) string
	Status      *StatusLine     // nil unless Out is a terminal
	Interrupted <-chan struct{} // closed at the first Ctrl-C; may be nil
	Quiet       bool            // print nothing
}

// NewPanel starts a panel. The caller must close it.
func NewPanel(o PanelOptions) *Panel {
	p := &Panel{
		out: o.Out, terminal: canRedraw(o.Out, o.Getenv), quiet: o.Quiet, logs: make(chan string, logBuffer),
		states: make(chan run.Progress, 1), stop: make(chan struct{}), done: make(chan struct{}),
		stepChanged: make(chan struct{}, 1), interrupted: o.Interrupted,
	}
	if !o.Quiet {
		p.status = o.Status
	}
	go p.run()
	return p
}

// IsQuiet reports whether the panel prints nothing.
func (p *Panel) IsQuiet() bool { return p.quiet }

// ShowEverySecond makes a pipe get every state of a run.
func (p *Panel) ShowEverySecond() { p.everySecond.Store(true) }

// ExpectBacklog hides the line about a drain that timed out, for runs that are not meant to drain.
func (p *Panel) ExpectBacklog() { p.expectsBacklog.Store(true) }

// ShowFaults shows the lines about faults also in a series of runs. Call it before the first run.
func (p *Panel) ShowFaults() { p.showFaults = true }

// AttachPage copies the log to a live page, and shows the URL of that page. Call it before the run starts.
func (p *Panel) AttachPage(page *live.Page, url string) {
	p.page = page
	p.pageURL = url
}

// Write prints the output of builds and of starting servers above the panel, one line per call. It never blocks.
func (p *Panel) Write(line []byte) (int, error) {
	p.enqueueLine(string(line))
	return len(line), nil
}

// Log prints a run's log line above the panel, unless a series hides it. It never blocks.
func (p *Panel) Log(kind lifecycle.LineKind, line string) { p.PrefixedLog("")(kind, line) }

// PrefixedLog returns the log for a run that runs beside others. It starts each line with prefix.
func (p *Panel) PrefixedLog(prefix string) lifecycle.Log {
	return func(kind lifecycle.LineKind, line string) {
		if p.admit(kind, line) {
			p.enqueueLine(prefix + line + "\n")
		}
	}
}

// Logf prints a line above the panel. It never blocks.
func (p *Panel) Logf(format string, args ...any) { p.enqueueLine(fmt.Sprintf(format+"\n", args...)) }

func (p *Panel) enqueueLine(line string) {
	_, _ = p.page.Write([]byte(line)) // it never fails
	if p.quiet {
		return
	}
	select {
	case p.logs <- line:
	default:
		p.dropped.Add(1)
	}
}

// Show receives the state of the run, once a second. It never blocks.
func (p *Panel) Show(s run.Progress) {
	if p.quiet || p.step.Load() != nil {
		return
	}
	select {
	case <-p.states: // drop an unread older state
	default:
	}
	select {
	case p.states <- s:
	default: // a concurrent caller's state is just as recent
	}
}

// Close flushes the log and erases the panel.
func (p *Panel) Close() {
	p.stopOnce.Do(func() { close(p.stop) })
	<-p.done
}

func (p *Panel) run() {
	defer close(p.done)
	if p.status != nil {
		redrawingPanels.Add(1)
		defer redrawingPanels.Add(-1)
	}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case text := <-p.logs:
			p.writeAbove(text)
		case s := <-p.states:
			p.drawState(s)
		case <-p.stepChanged:
			p.drawBar()
		case <-ticker.C:
			p.drawBar()
		case <-p.interrupted:
			p.showInterrupt()
		case <-p.stop:
			p.flushAndErase()
			return
		}
	}
}

func (p *Panel) drawBar() {
	s := p.step.Load()
	if s == nil || p.status == nil || p.stopping {
		return
	}
	p.eraseLines() // a run's panel from before the first step
	p.lines = nil
	p.status.setText(s.barText(time.Now(), Width(p.out)))
}

// showInterrupt acknowledges the first Ctrl-C on a terminal. It erases the progress bar, since the second one
// ends the process without cleanup.
func (p *Panel) showInterrupt() {
	p.interrupted = nil
	p.stopping = true
	if p.status != nil {
		p.status.setText("")
		p.writeAbove(acknowledgement)
	}
}

// flushAndErase erases the display and writes the buffered log lines.
func (p *Panel) flushAndErase() {
	if p.status != nil {
		p.status.setText("")
	}
	p.eraseLines()
	p.lines = nil
	for len(p.logs) > 0 {
		p.writeAbove(<-p.logs)
	}
	if n := p.dropped.Load(); n > 0 {
		p.writeAbove(fmt.Sprintf("%d log lines were dropped because the output was blocked\n", n))
	}
}

func (p *Panel) writeAbove(text string) {
	p.eraseLines()
	_, _ = io.WriteString(p.status.Above(p.out), text) // progress output is best effort
	p.drawLines()
}

func (p *Panel) drawState(s run.Progress) {
	if p.step.Load() != nil { // a stale state, sent before the progress bar took over
		return
	}
	if !p.terminal {
		if last := &p.lastPiped; p.everySecond.Load() || s.Phase != last.Phase || s.Elapsed/pipeInterval != last.Elapsed/pipeInterval {
			p.writeAbove(pipeLine(s) + "\n")
			*last = s
		}
		return
	}
	p.eraseLines()
	p.lines = panelLines(s)
	if p.pageURL != "" {
		p.lines = append(p.lines, "  live page "+p.pageURL)
	}
	p.drawLines()
}

// eraseLines removes the panel from the screen: cursor up, then clear to the end (ECMA-48 CUU and ED).
func (p *Panel) eraseLines() {
	if p.drawnLines > 0 {
		fmt.Fprintf(p.out, "\x1b[%dA\x1b[J", p.drawnLines)
		p.drawnLines = 0
	}
}

func (p *Panel) drawLines() {
	if len(p.lines) == 0 {
		return
	}
	var b bytes.Buffer
	width := Width(p.out)
	for _, l := range p.lines {
		b.WriteString(truncateToColumns(l, width) + "\n")
	}
	_, _ = p.out.Write(b.Bytes()) // progress output is best effort
	p.drawnLines = len(p.lines)
}

// pipeInterval keeps the progress in a CI log shorter than the answer, for a run of a few minutes.
const pipeInterval = 10 * time.Second
