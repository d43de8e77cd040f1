//go:build all

package report_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/indexdoc"
	"spillway/internal/report/rundoc"
	"spillway/internal/report/web/webtest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

func TestPagesInABrowser(t *testing.T) {
	t.Parallel()
	browser := webtest.Start(t)
	t.Run("a report", func(t *testing.T) {
		t.Parallel()
		address := saved(t, 60)
		// Colours do not depend on the width, so two displays cover both themes and both widths.
		phone := browser.Open(t, address, webtest.Display{Dark: true, Width: 360})
		isForEverybody(t, phone, "report-phone")
		if webtest.Eval[bool](phone, `(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth)(document.querySelector('.expression').closest('.wide'))`) {
			t.Error("the table of thresholds does not fit a phone")
		}
		p := browser.Open(t, address, webtest.Display{})
		t.Logf("drawn after %v", p.TimeToLastDraw()) // before anything is clicked
		if got := p.Requests(); len(got) != 1 {
			t.Errorf("requests %q, want the page alone", got)
		}
		texts := p.DrawnTexts()
		for _, want := range []string{"postgres.stop", "messages/s", "age (s)", "latency (log scale)", "time since the start of the run (s)", "percentile"} {
			if !slices.Contains(texts, want) {
				t.Errorf("no chart says %q", want)
			}
		}
		if text := webtest.Eval[string](p, `document.querySelector('.tiles').innerText`); !strings.Contains(text, "21.7 s") || !strings.Contains(text, "4,125") {
			t.Errorf("the figures are %q, want those of result.json", text)
		}
		if text := webtest.Eval[string](p, `[...document.querySelectorAll('td')].find((e) => e.textContent.startsWith('می')).innerText`); text != persian {
			t.Errorf("a label of two lines reads %q, want %q", text, persian)
		}
		if text := webtest.Eval[string](p, `document.querySelector('#curves .legend').innerText`); strings.Contains(text, "max") {
			t.Errorf("the end of a percentile curve is called the maximum: %q", text)
		}
		if top := webtest.Eval[float64](p, `document.querySelector('.chart').getBoundingClientRect().top`); top > 600 {
			t.Errorf("the first chart begins %v pixels down, below the first screen", top)
		}
		isForEverybody(t, p, "report")
		legendHides(t, p)
		zoomsTogether(t, p)
		p.Print("report")
	})
	t.Run("a report of 32 classes and 20 queues", func(t *testing.T) {
		t.Parallel()
		res := resulttest.ManyParts()
		dir := partsFolder(t, res, res.QueueNames())
		must.Do(t, rundoc.Save(dir, ""))
		isForEverybody(t, browser.Open(t, "file://"+filepath.Join(dir, result.FileReport), webtest.Display{Width: 400}), "report-parts")
	})
	t.Run("a report whose log has one interval, which makes no line", func(t *testing.T) {
		t.Parallel()
		p := browser.Open(t, saved(t, 5), webtest.Display{})
		p.Screenshot("report-short")
		const teal = `(() => { const c = document.querySelector('#latency-chart canvas'), { data } = c.getContext('2d').getImageData(0, 0, c.width, c.height);
			let n = 0; for (let i = 0; i < data.length; i += 4) n += data[i] === 0 && data[i + 1] === 133 && data[i + 2] === 106; return n; })()`
		if n := webtest.Eval[int](p, teal); n < 9 {
			t.Errorf("%d pixels tell of the only interval, want a point", n)
		}
	})
	t.Run("what is wrong with a page is found", func(t *testing.T) {
		t.Parallel()
		findsFaults(t, browser)
	})
	for name, answer := range answers() {
		t.Run("the answer of "+name, func(t *testing.T) {
			t.Parallel()
			dir := answerDir(t, answer)
			look := webtest.Display{Dark: true, Width: 360}
			if name == "outage" || name == "compare" { // search and gate have the same figures
				look = webtest.Display{}
			}
			isForEverybody(t, browser.Open(t, file(t, render(t, dir, dir)), look), name)
		})
	}
	t.Run("the index of results", func(t *testing.T) {
		t.Parallel()
		const dir = "../cli/testdata/releases/16933ef2"
		var page strings.Builder
		must.Do(t, document.HTML(&page, indexdoc.Build(report.ReadIndex(dir), dir, dir, 100)))
		isForEverybody(t, browser.Open(t, file(t, page.String()), webtest.Display{Dark: true, Width: 360}), "index")
	})
	t.Run("the tables of a sweep fit 1,200 pixels", func(t *testing.T) {
		t.Parallel()
		p := browser.Open(t, file(t, sweepPage(t)), webtest.Display{Width: 1200})
		p.Screenshot("sweep-wide")
		if hidden := webtest.Eval[int](p, `Math.max(...Array.from(document.querySelectorAll('.wide'), e => e.scrollWidth - e.clientWidth))`); hidden > 0 {
			t.Errorf("%d pixels of a table are cut off", hidden)
		}
	})
	for name, look := range map[string]webtest.Display{"sweep": {}, "sweep-phone": {Width: 360, Dark: true}} {
		t.Run("the page of a "+name, func(t *testing.T) {
			t.Parallel()
			isForEverybody(t, browser.Open(t, file(t, sweepPage(t)), look), name)
		})
	}
}

// saved writes the report of a run of the given number of seconds, and returns its URL.
func saved(t *testing.T, steps int) string {
	t.Helper()
	dir := folder(t, steps, 0)
	must.Do(t, rundoc.Save(dir, ""))
	return "file://" + filepath.Join(dir, result.FileReport)
}

// file writes a page, and returns its URL.
func file(t *testing.T, html string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "page.html")
	must.Do(t, os.WriteFile(path, []byte(html), 0o600))
	return "file://" + path
}

// findsFaults checks that webtest detects faults: a guard that never finds anything would let every
// page pass. It lives here because starting another browser would cost as much as all these tests.
func findsFaults(t *testing.T, browser *webtest.Browser) {
	t.Helper()
	p := browser.Open(t, file(t, `<!doctype html><html lang="en"><title>bad</title><main><h1>Bad</h1>
		<p style="color:#aaa">pale</p><button></button><img src="missing.png" alt="">
		<script>console.error("said so"); throw new Error("thrown")</script></main>`), webtest.Display{})
	problems, violations := strings.Join(p.Problems(), "\n"), strings.Join(p.Violations(), "\n")
	for _, want := range []string{"console: \"said so\"", "exception: Error: thrown", "a request failed: net::ERR_FILE_NOT_FOUND"} {
		if !strings.Contains(problems, want) {
			t.Errorf("problems lack %q:\n%s", want, problems)
		}
	}
	for _, want := range []string{"color-contrast: p", "button-name: button"} {
		if !strings.Contains(violations, want) {
			t.Errorf("violations lack %q:\n%s", want, violations)
		}
	}
	if got := p.Requests(); len(got) != 2 || !strings.HasSuffix(got[1], "missing.png") {
		t.Errorf("requests: %q, want the page and its picture", got)
	}
}

// isForEverybody checks a page's accessibility, and saves a screenshot under the given name.
func isForEverybody(t *testing.T, p *webtest.Page, name string) {
	t.Helper()
	if problems := append(p.Problems(), p.Violations()...); len(problems) > 0 {
		t.Errorf("%s: %s", name, strings.Join(problems, "\n"))
	}
	if wide := webtest.Eval[bool](p, `document.documentElement.scrollWidth > innerWidth`); wide {
		t.Errorf("%s: the page is wider than its window", name)
	}
	p.Screenshot(name)
}

const pixels = `(() => { const c = document.querySelector('#charts canvas');
	return c.getContext('2d').getImageData(0, 0, c.width, c.height).data.reduce((n, v) => n + (v > 0 ? 1 : 0), 0); })()`

func legendHides(t *testing.T, p *webtest.Page) {
	t.Helper()
	before := webtest.Eval[int](p, pixels)
	p.Click("#charts .legend button")
	after := webtest.Eval[int](p, pixels)
	if pressed := webtest.Eval[string](p, `document.querySelector('#charts .legend button').getAttribute('aria-pressed')`); pressed != "false" || after >= before || after == 0 {
		t.Errorf("hiding a line left %d of %d pixels, pressed %s", after, before, pressed)
	}

	const styles = `[...document.querySelectorAll('#charts .legend .name')].slice(0, 2).map((e) => getComputedStyle(e))`
	if !webtest.Eval[bool](p, `(([hidden, shown]) => hidden.textDecorationLine === 'none' && hidden.color !== shown.color)(`+styles+`)`) {
		t.Error("the name of a hidden line is struck through, or not dimmed")
	}
}

// zoomsTogether zooms by dragging over the first chart, and checks the cursor range and the ticks
// of all charts.
func zoomsTogether(t *testing.T, p *webtest.Page) {
	t.Helper()
	webtest.Eval[bool](p, `(drawn.texts.clear(), true)`)
	p.Drag("#charts .u-over", 0.3, 0.4)
	p.Await(`drawn.texts.has('20.5') || drawn.texts.has('20') || drawn.texts.has('22')`)
	if texts := p.DrawnTexts(); slices.Contains(texts, "60") || (slices.Contains(texts, "5") && slices.Contains(texts, "55")) {
		t.Errorf("after zooming some chart still shows the whole run: %q", texts)
	}
}
