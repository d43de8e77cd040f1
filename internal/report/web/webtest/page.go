//go:build all

package webtest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"spillway/internal/testutil/must"
)

// Page is an open page. It is not safe for concurrent use.
type Page struct {
	tb  testing.TB
	ctx context.Context

	mu       sync.Mutex // guards problems and requests; browser events arrive on another goroutine
	problems []string
	requests []string
}

// onEvent records requests and errors.
func (p *Page) onEvent(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	problem := func(format string, args ...any) { p.problems = append(p.problems, fmt.Sprintf(format, args...)) }
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		p.requests = append(p.requests, e.Request.URL)
	case *network.EventLoadingFailed:
		if !e.Canceled { // cancelled means that the page itself aborted the request
			problem("a request failed: %s", e.ErrorText)
		}
	case *network.EventResponseReceived:
		if e.Response.Status >= 400 {
			problem("%s answered %d", e.Response.URL, e.Response.Status)
		}
	case *runtime.EventExceptionThrown:
		text := e.ExceptionDetails.Text
		if e.ExceptionDetails.Exception != nil {
			text = e.ExceptionDetails.Exception.Description
		}
		problem("exception: %s", text)
	case *runtime.EventConsoleAPICalled:
		if e.Type == runtime.ConsoleAPICalledTypeError || e.Type == runtime.ConsoleAPICalledTypeWarning {
			problem("console: %v", e.Args[0].Value)
		}
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError || e.Entry.Level == log.EntryLevelWarning {
			problem("browser: %s", e.Entry.Text)
		}
	}
}

// Problems returns errors and warnings on the console, uncaught exceptions and failed requests so far.
func (p *Page) Problems() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.problems)
}

// Requests returns the URLs requested so far, starting with the page's own.
func (p *Page) Requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// do runs actions, and fails the test on an error or timeout.
func (p *Page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.tb.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.tb.Fatalf("browser: %v", err)
	}
}

// runAction runs an action that has a result.
func runAction[T any](p *Page, action chromedp.Action[T]) T {
	p.tb.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	out, err := chromedp.Run(ctx, action)
	if err != nil {
		p.tb.Fatalf("browser: %v", err)
	}
	return out
}

// Eval evaluates an expression in the page, and awaits it if it is a promise.
func Eval[T any](p *Page, expression string) T {
	p.tb.Helper()
	return runAction(p, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// pollInterval is how often Await evaluates its expression. Polling on every frame would keep the
// page rendering.
const pollInterval = 50 * time.Millisecond

// Await waits until an expression in the page is true.
func (p *Page) Await(expression string) {
	p.tb.Helper()
	runAction(p, chromedp.Poll[any](expression, chromedp.WithPollingInterval(pollInterval), chromedp.WithPollingTimeout(0))) // run applies its own timeout
}

// Click clicks the first element that a CSS selector finds.
func (p *Page) Click(selector string) {
	p.tb.Helper()
	p.do(chromedp.Click(chromedp.CSS(selector)))
}

// Press sends keys to the first element that matches a CSS selector. See chromedp's kb package for
// special keys.
func (p *Page) Press(selector, keys string) {
	p.tb.Helper()
	p.do(chromedp.Focus(chromedp.CSS(selector)), chromedp.KeyEvent(keys))
}

// Drag drags the mouse across an element, between two fractions of its width.
func (p *Page) Drag(selector string, from, to float64) {
	p.tb.Helper()
	p.do(chromedp.ScrollIntoView(chromedp.CSS(selector)))
	box := Eval[struct{ X, Y, Width, Height float64 }](p,
		fmt.Sprintf(`(({ x, y, width, height }) => ({ X: x, Y: y, Width: width, Height: height }))(document.querySelector(%q).getBoundingClientRect())`, selector))
	y := box.Y + box.Height/2
	left := box.X + box.Width*from
	right := box.X + box.Width*to
	holdLeftButton := func(e *input.DispatchMouseEventParams) {
		e.Button = input.MouseButtonLeft
		e.Buttons = 1
		e.ClickCount = 1
	}
	p.do(chromedp.MouseEvent(chromedp.MousePressed, left, y, holdLeftButton), chromedp.MouseEvent(chromedp.MouseMoved, right, y, holdLeftButton),
		chromedp.MouseEvent(chromedp.MouseReleased, right, y, chromedp.ButtonLeft, chromedp.ClickCount(1)))
}

// DrawnTexts returns the text drawn on canvases so far: titles, ticks and window labels.
func (p *Page) DrawnTexts() []string {
	p.tb.Helper()
	return Eval[[]string](p, `[...drawn.texts]`)
}

// TimeToLastDraw returns the time from the start of loading until text was last drawn on a canvas.
func (p *Page) TimeToLastDraw() time.Duration {
	p.tb.Helper()
	return time.Duration(Eval[float64](p, `drawn.at`) * float64(time.Millisecond))
}

// Violations returns the accessibility violations that axe-core finds, by WCAG 2.1 AA and
// best-practice rules.
func (p *Page) Violations() []string {
	p.tb.Helper()
	if !Eval[bool](p, `'axe' in window`) {
		code, err := os.ReadFile(filepath.Join(moduleRoot(p.tb), "internal/report/web/node_modules/axe-core/axe.min.js"))
		if err != nil {
			p.tb.Fatalf("axe-core is needed: %v; `make test-all` gets it", err)
		}
		p.do(chromedp.Evaluate[chromedp.Void](string(code)))
	}
	return Eval[[]string](p, `axe.run({ resultTypes: ['violations'] }).then((r) => r.violations.flatMap((v) => v.nodes.map((n) =>
		v.id + ': ' + n.target.join(' ') + ': ' + n.failureSummary.replace(/\s+/g, ' '))))`)
}

// Screenshot saves a full-page image in results/screenshots, which Git ignores. It does so only
// with -v.
func (p *Page) Screenshot(name string) {
	p.tb.Helper()
	if isVerbose() {
		p.saveScreenshot(name+".png", runAction(p, chromedp.FullScreenshot(100)))
	}
}

// Print saves the page as an A4 PDF, in the same directory as the screenshots. It does so only with
// -v.
func (p *Page) Print(name string) {
	p.tb.Helper()
	if isVerbose() {
		p.saveScreenshot(name+".pdf", runAction(p, chromedp.PrintToPDF(chromedp.PDFPaper(chromedp.PaperA4))))
	}
}

// isVerbose reports whether go test has -v. testing.Verbose is also true with -json, which make uses.
func isVerbose() bool { return flag.Lookup("test.v").Value.String() == "true" }

func (p *Page) saveScreenshot(name string, data []byte) {
	p.tb.Helper()
	dir := filepath.Join(moduleRoot(p.tb), "results", "screenshots")
	must.Do(p.tb, os.MkdirAll(dir, 0o755))
	must.Do(p.tb, os.WriteFile(filepath.Join(dir, name), data, 0o644))
}

// moduleRoot returns the module's root directory.
func moduleRoot(tb testing.TB) string {
	tb.Helper()
	dir := must.Get(os.Getwd())(tb)
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		dir = filepath.Dir(dir)
	}
	tb.Fatal("there is no go.mod above the test")
	return ""
}
