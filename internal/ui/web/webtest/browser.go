// Package webtest opens pages in a real browser for tests: Chromium, without a window. It looks at what a reader would
// trip over, whatever the page: errors on the console, requests that fail, text of too little contrast, controls without a
// name. It needs Chromium (Debian's package chromium), and fails without it.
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

// patience bounds everything that is asked of the browser once it runs. A page answers in milliseconds; this is for one that hangs.
const patience = 2 * time.Minute

// Browser is a running Chromium with a profile of its own, which ends with its test. Its pages may be used by parallel tests.
type Browser struct{ ctx context.Context }

// Start starts a browser, which takes a second of processor time: the tests of a package share one, as subtests. With -short it skips the test.
func Start(tb testing.TB) *Browser {
	tb.Helper()
	if testing.Short() {
		tb.Skip("needs Chromium: run make test-all")
	}
	if _, err := exec.LookPath("chromium"); err != nil {
		tb.Fatalf("pages are tested in Chromium: %v; install the package chromium", err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("hide-scrollbars", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium refuses to run as root with it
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

// Look is how a page is looked at. The zero value is a light page on a laptop.
type Look struct {
	Dark  bool
	Width int64 // of the window in pixels; 0 is 1100. Phones have about 360
}

const (
	laptopWidth  = 1100
	windowHeight = 800
)

// notes keeps what a page writes on its canvases, since no element of it says that, and when it last did.
const notes = `(() => {
  const write = CanvasRenderingContext2D.prototype.fillText;
  window.drawn = { texts: new Set(), at: 0 };
  CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
    window.drawn.texts.add(text);
    window.drawn.at = performance.now();
    return write.call(this, text, ...rest);
  };
})()`

// Open opens an address in a tab of its own and returns when it has loaded. The tab closes with the test.
func (b *Browser) Open(tb testing.TB, url string, look Look) *Page {
	tb.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	tb.Cleanup(cancel)
	must.Do(tb, chromedp.Do(ctx)) // opens the tab, whose life must not be bounded by patience
	p := &Page{tb: tb, ctx: ctx}
	must.Do(tb, chromedp.Listen(ctx, p.hear))
	if look.Width == 0 {
		look.Width = laptopWidth
	}
	scheme := map[bool]string{false: "light", true: "dark"}[look.Dark]
	p.do(chromedp.EmulateViewport(look.Width, windowHeight), chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		if err != nil {
			return err
		}
		_, err = cdp.Call(ctx, t, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: notes})
		return err
	}), chromedp.Navigate(url))
	return p
}
