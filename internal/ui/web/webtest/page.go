package webtest

import (
	"context"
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

// Page is an open page. One goroutine uses it.
type Page struct {
	tb  testing.TB
	ctx context.Context

	mu       sync.Mutex // guards both; the browser's events come on a goroutine of their own
	problems []string
	requests []string
}

// hear notes requests, and what went wrong.
func (p *Page) hear(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	problem := func(format string, args ...any) { p.problems = append(p.problems, fmt.Sprintf(format, args...)) }
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		p.requests = append(p.requests, e.Request.URL)
	case *network.EventLoadingFailed:
		if !e.Canceled { // by the page itself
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

// Requests returns the addresses that were asked for so far, the page's own first.
func (p *Page) Requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

// do carries out steps within patience, or ends the test.
func (p *Page) do(steps ...chromedp.Action[chromedp.Void]) {
	p.tb.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.tb.Fatalf("browser: %v", err)
	}
}

// run carries out an action that has a result.
func run[T any](p *Page, action chromedp.Action[T]) T {
	p.tb.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	out, err := chromedp.Run(ctx, action)
	if err != nil {
		p.tb.Fatalf("browser: %v", err)
	}
	return out
}

// Eval returns the value of an expression in the page; a promise is waited for.
func Eval[T any](p *Page, expression string) T {
	p.tb.Helper()
	return run(p, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// lookEvery is the time between two looks of Await: a look at each frame would keep the page drawing.
const lookEvery = 50 * time.Millisecond

// Await waits until an expression in the page is true.
func (p *Page) Await(expression string) {
	p.tb.Helper()
	run(p, chromedp.Poll[any](expression, chromedp.WithPollingInterval(lookEvery), chromedp.WithPollingTimeout(0))) // patience bounds it
}

// Click clicks the first element that a CSS selector finds.
func (p *Page) Click(selector string) {
	p.tb.Helper()
	p.do(chromedp.Click(chromedp.CSS(selector)))
}

// Press sends keys to the first element that a CSS selector finds; see the package kb of chromedp for those without a letter.
func (p *Page) Press(selector, keys string) {
	p.tb.Helper()
	p.do(chromedp.Focus(chromedp.CSS(selector)), chromedp.KeyEvent(keys))
}

// Drag draws the mouse over an element from one share of its width to another.
func (p *Page) Drag(selector string, from, to float64) {
	p.tb.Helper()
	p.do(chromedp.ScrollIntoView(chromedp.CSS(selector)))
	box := Eval[struct{ X, Y, Width, Height float64 }](p,
		fmt.Sprintf(`(({ x, y, width, height }) => ({ X: x, Y: y, Width: width, Height: height }))(document.querySelector(%q).getBoundingClientRect())`, selector))
	y, left, right := box.Y+box.Height/2, box.X+box.Width*from, box.X+box.Width*to
	held := func(e *input.DispatchMouseEventParams) {
		e.Button, e.Buttons, e.ClickCount = input.MouseButtonLeft, 1, 1
	}
	p.do(chromedp.MouseEvent(chromedp.MousePressed, left, y, held), chromedp.MouseEvent(chromedp.MouseMoved, right, y, held),
		chromedp.MouseEvent(chromedp.MouseReleased, right, y, chromedp.ButtonLeft, chromedp.ClickCount(1)))
}

// DrawnTexts returns what was written on canvases so far: titles, ticks and names of windows.
func (p *Page) DrawnTexts() []string {
	p.tb.Helper()
	return Eval[[]string](p, `[...drawn.texts]`)
}

// DrawnAfter returns the time from the start of the loading until a canvas was last written on.
func (p *Page) DrawnAfter() time.Duration {
	p.tb.Helper()
	return time.Duration(Eval[float64](p, `drawn.at`) * float64(time.Millisecond))
}

// Violations returns what axe-core finds wrong for readers who see little, or use the keyboard or a screen reader: rules of
// WCAG 2.1 up to level AA, and good practice.
func (p *Page) Violations() []string {
	p.tb.Helper()
	if !Eval[bool](p, `'axe' in window`) {
		code, err := os.ReadFile(filepath.Join(root(p.tb), "internal/ui/web/node_modules/axe-core/axe.min.js"))
		if err != nil {
			p.tb.Fatalf("axe-core is needed: %v; `make verify` gets it", err)
		}
		p.do(chromedp.Evaluate[chromedp.Void](string(code)))
	}
	return Eval[[]string](p, `axe.run({ resultTypes: ['violations'] }).then((r) => r.violations.flatMap((v) => v.nodes.map((n) =>
		v.id + ': ' + n.target.join(' ') + ': ' + n.failureSummary.replace(/\s+/g, ' '))))`)
}

// Screenshot keeps a picture of the whole page in results/screenshots, which Git ignores. Pictures are for people, who ask for them with -v.
func (p *Page) Screenshot(name string) {
	p.tb.Helper()
	if testing.Verbose() {
		p.save(name+".png", run(p, chromedp.FullScreenshot(100)))
	}
}

// Print keeps the page as it is printed on A4, beside the screenshots.
func (p *Page) Print(name string) {
	p.tb.Helper()
	if testing.Verbose() {
		p.save(name+".pdf", run(p, chromedp.PrintToPDF(chromedp.PDFPaper(chromedp.PaperA4))))
	}
}

func (p *Page) save(name string, data []byte) {
	p.tb.Helper()
	dir := filepath.Join(root(p.tb), "results", "screenshots")
	must.Do(p.tb, os.MkdirAll(dir, 0o755))
	must.Do(p.tb, os.WriteFile(filepath.Join(dir, name), data, 0o644))
}

// root returns the folder of the module.
func root(tb testing.TB) string {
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
