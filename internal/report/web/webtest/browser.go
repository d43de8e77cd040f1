//go:build all

// Package webtest opens pages in headless Chromium for tests. It checks for problems that any page
// can have: console errors, failed requests, low contrast and unlabelled controls. It needs
// Chromium (the Debian package chromium), and fails without it.
package webtest

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"spillway/internal/testutil/must"
)

// timeout limits each browser action. A page responds in milliseconds unless it hangs.
const timeout = 2 * time.Minute

// Browser is a Chromium process with its own profile, which exits when its test ends. Parallel
// tests may use its pages.
type Browser struct{ ctx context.Context }

// Start starts a browser. Starting takes a second of CPU time, so
// the tests of a package share one browser as subtests.
func Start(tb testing.TB) *Browser {
	tb.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		tb.Fatalf("pages are tested in Chromium: %v; install the package chromium", err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("hide-scrollbars", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium refuses to run as root with its sandbox
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	tb.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator)
	tb.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		tb.Fatalf("start Chromium: %v", err)
	}
	return &Browser{ctx}
}

// Display is the emulated display. The zero value is a laptop with a light theme.
type Display struct {
	Dark  bool
	Width int64 // width of the window in pixels; 0 is 1100. Phones have about 360
}

const (
	laptopWidth  = 1100
	windowHeight = 800
)

// recordCanvasText is a script that records the text that a page draws on canvases, which the DOM
// does not have, and when it last drew any.
const recordCanvasText = `(() => {
  const write = CanvasRenderingContext2D.prototype.fillText;
  window.drawn = { texts: new Set(), at: 0 };
  CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
    window.drawn.texts.add(text);
    window.drawn.at = performance.now();
    return write.call(this, text, ...rest);
  };
})()`

// Open loads a URL in a new tab, which closes when the test ends.
func (b *Browser) Open(tb testing.TB, url string, display Display) *Page {
	tb.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	tb.Cleanup(cancel)
	must.Do(tb, chromedp.Do(ctx)) // opens the tab, which must outlive the timeout
	p := &Page{tb: tb, ctx: ctx}
	must.Do(tb, chromedp.Listen(ctx, p.onEvent))
	if display.Width == 0 {
		display.Width = laptopWidth
	}
	scheme := map[bool]string{false: "light", true: "dark"}[display.Dark]
	p.do(chromedp.EmulateViewport(display.Width, windowHeight), chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		if err != nil {
			return err
		}
		_, err = cdp.Call(ctx, t, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: recordCanvasText})
		return err
	}), chromedp.Navigate(url))
	return p
}
