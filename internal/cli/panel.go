package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"spillway/internal/report/live"
	"spillway/internal/result"
	"spillway/internal/run"
)

// panel displays a run's progress: on a terminal as a few lines redrawn each second, in a pipe as
// one line per pipeInterval and phase. As an io.Writer it receives the run's log, one line per call. Commands with
// several runs call the progress method and get a progress bar instead. It is safe for concurrent
// use.
//
// One goroutine does all output, so that a stalled reader (a full pipe, Ctrl-S) cannot block the
// run's measurements or faults. Log lines that overflow the buffer are dropped and counted, and
// only the latest state is kept.
type panel struct {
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

	status      *statusLine                  // for the progress bar; nil in a pipe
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

// logBuffer is the capacity of panel.logs, in lines: enough for the log of a run with a fault, plus
// a minute of progress lines in a pipe.
const logBuffer = 256

func (a *app) newPanel(quiet bool) *panel {
	p := &panel{
		out: a.stdout, terminal: canRedraw(a.stdout, a.getenv), quiet: quiet, logs: make(chan string, logBuffer),
		states: make(chan run.Progress, 1), stop: make(chan struct{}), done: make(chan struct{}),
		stepChanged: make(chan struct{}, 1), interrupted: a.interrupted,
	}
	if !quiet {
		p.status = a.status
	}
	go p.run()
	return p
}

func isTerminal(w io.Writer) bool {
	file, ok := fileOf(w)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Write implements io.Writer for log lines, which appear above the panel. It never blocks.
func (p *panel) Write(line []byte) (int, error) {
	if text := string(line); !p.isNoise(text) {
		p.enqueue(text)
	}
	return len(line), nil
}

func (p *panel) logf(format string, args ...any) { p.enqueue(fmt.Sprintf(format+"\n", args...)) }

func (p *panel) enqueue(line string) {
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

// show receives the state of the run, once a second. It never blocks.
func (p *panel) show(s run.Progress) {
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

// close flushes the log and erases the panel.
func (p *panel) close() {
	p.stopOnce.Do(func() { close(p.stop) })
	<-p.done
}

func (p *panel) run() {
	defer close(p.done)
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case text := <-p.logs:
			p.write(text)
		case s := <-p.states:
			p.drawState(s)
		case <-p.stepChanged:
			p.drawBar()
		case <-ticker.C:
			p.drawBar()
		case <-p.interrupted:
			p.interrupt()
		case <-p.stop:
			p.finish()
			return
		}
	}
}

func (p *panel) drawBar() {
	s := p.step.Load()
	if s == nil || p.status == nil || p.stopping {
		return
	}
	p.erase() // a run's panel from before the first step
	p.lines = nil
	p.status.set(s.bar(time.Now(), widthOf(p.out)))
}

// interrupt erases the progress bar at the first Ctrl-C, since the second one ends the process
// without cleanup.
func (p *panel) interrupt() {
	p.interrupted = nil
	p.stopping = true
	if p.status != nil && p.step.Load() != nil {
		p.status.set("")
		p.write("stopping after the current run is saved; press Ctrl-C again to abort\n")
	}
}

// finish erases the display and writes the buffered log lines.
func (p *panel) finish() {
	if p.status != nil {
		p.status.set("")
	}
	p.erase()
	p.lines = nil
	for len(p.logs) > 0 {
		p.write(<-p.logs)
	}
	if n := p.dropped.Load(); n > 0 {
		p.write(fmt.Sprintf("%d log lines were dropped because the output was blocked\n", n))
	}
}

func (p *panel) write(text string) {
	p.erase()
	_, _ = io.WriteString(p.status.above(p.out), text) // progress output is best effort
	p.draw()
}

func (p *panel) drawState(s run.Progress) {
	if p.step.Load() != nil { // a stale state, sent before the progress bar took over
		return
	}
	if !p.terminal {
		if last := &p.lastPiped; p.everySecond.Load() || s.Phase != last.Phase || s.Elapsed/pipeInterval != last.Elapsed/pipeInterval {
			p.write(pipeLine(s) + "\n")
			*last = s
		}
		return
	}
	p.erase()
	p.lines = panelLines(s)
	if p.pageURL != "" {
		p.lines = append(p.lines, "  live page "+p.pageURL)
	}
	p.draw()
}

// erase removes the panel from the screen: cursor up, then clear to the end (ECMA-48 CUU and ED).
func (p *panel) erase() {
	if p.drawnLines > 0 {
		fmt.Fprintf(p.out, "\x1b[%dA\x1b[J", p.drawnLines)
		p.drawnLines = 0
	}
}

func (p *panel) draw() {
	if len(p.lines) == 0 {
		return
	}
	var b bytes.Buffer
	width := widthOf(p.out)
	for _, l := range p.lines {
		b.WriteString(truncate(l, width) + "\n")
	}
	_, _ = p.out.Write(b.Bytes()) // progress output is best effort
	p.drawnLines = len(p.lines)
}

// widthOf returns the terminal's width in columns. Lines must not exceed it, because a wrapped line
// cannot be erased.
func widthOf(out io.Writer) int {
	if file, ok := fileOf(out); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return defaultWidth
}

const defaultWidth = 80

// pipeInterval keeps the progress in a CI log shorter than the answer, for a run of a few minutes.
const pipeInterval = 10 * time.Second

// pipeLine formats the state of a run for a pipe.
func pipeLine(s run.Progress) string {
	per := rates(s)
	text := fmt.Sprintf("%6.1fs %-7s offered %s/s confirmed %s/s applied %s/s | oldest %s backlog %d retry %d | parked %d",
		s.Elapsed.Seconds(), s.Phase, per.offered, per.confirmed, per.applied,
		shortDuration(s.View.Unsettled), s.View.Backlog, s.View.RetryDebt, s.Counts.Parked)
	if s.Breaker != "closed" && s.Breaker != "" {
		text += " | breaker " + s.Breaker
	}
	if len(s.Faults) > 0 {
		text += " | fault " + strings.Join(s.Faults, "+")
	}
	return text
}

// panelLines formats the state of a run for a terminal.
func panelLines(s run.Progress) []string {
	per := rates(s)
	return []string{
		loadBar(s),
		fmt.Sprintf("  offered %6s/s  confirmed %6s/s  delivered %6s/s  applied %6s/s", per.offered, per.confirmed, per.delivered, per.applied),
		fmt.Sprintf("  oldest: unsettled %8s  in queue %8s  in tiers %8s", shortDuration(s.View.Unsettled), shortDuration(s.View.Work), shortDuration(s.View.Retry)),
		fmt.Sprintf("  backlog %8d  unacked   %8d  retrying  %8d  parked  %8d", s.View.Backlog, s.View.Held, s.View.RetryDebt, s.Counts.Parked),
		fmt.Sprintf("  breaker %8s  fault     %s", cmp.Or(s.Breaker, "-"), orNone(strings.Join(s.Faults, "+"))),
	}
}

// barWidth is the width of the progress bar, in columns.
const barWidth = 30

// loadBar formats the progress of the load and the time left. The drain has no estimate.
func loadBar(s run.Progress) string {
	left := "draining"
	filled := barWidth
	if s.Elapsed < s.Planned && s.Planned > 0 {
		filled = int(barWidth * s.Elapsed / s.Planned)
		left = shortDuration(s.Planned-s.Elapsed) + " left"
	}
	return fmt.Sprintf("  %-9s [%s%s] %s of %s, %s", s.Phase, strings.Repeat("=", filled), strings.Repeat(" ", barWidth-filled),
		shortDuration(s.Elapsed), shortDuration(s.Planned), left)
}

// perSecond holds formatted rates.
type perSecond struct{ offered, confirmed, delivered, applied string }

func rates(s run.Progress) perSecond {
	per := func(now, before int64) string {
		if s.Interval <= 0 {
			return "0"
		}
		return fmt.Sprintf("%.0f", float64(now-before)/s.Interval.Seconds())
	}
	formatted := perSecond{
		offered: per(s.Counts.Offered, s.PreviousCounts.Offered), confirmed: per(s.Counts.Confirmed, s.PreviousCounts.Confirmed),
		delivered: per(s.Counts.Delivered, s.PreviousCounts.Delivered), applied: per(s.Counts.Applied, s.PreviousCounts.Applied),
	}
	if s.Unchecked {
		formatted.applied = "-"
	}
	if s.Observed.Lacks(result.SeeDeliveries) {
		formatted.delivered = "-"
	}
	return formatted
}

// shortDuration rounds a duration for display.
func shortDuration(d time.Duration) string {
	switch {
	case d < 0: // unknown
		return "-"
	case d < time.Second:
		return d.Round(time.Millisecond).String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	default:
		return d.Round(time.Second).String()
	}
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}
