//go:build all

package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"spillway/internal/report/rundoc"
	"spillway/internal/report/web/webtest"
	"spillway/internal/testutil/must"
)

// painted counts the canvases with more than one colour.
const painted = `[...document.querySelectorAll('canvas')].filter((c) =>
	new Set(new Uint32Array(c.getContext('2d').getImageData(0, 0, c.width, c.height).data.buffer)).size > 2).length`

// shownNumber returns the value that the page shows for a key of the account.
func shownNumber(t *testing.T, p *webtest.Page, key string) int64 {
	t.Helper()
	text := webtest.Eval[string](p, fmt.Sprintf(`document.querySelector('[data-key=%s] dd').textContent`, key))
	n, err := strconv.ParseInt(strings.ReplaceAll(text, ",", ""), 10, 64)
	if err != nil {
		t.Errorf("%s: %v", key, err)
	}
	return n
}

func TestLivePage_showsAndStopsRun(t *testing.T) {
	t.Parallel()
	browser, s := webtest.Start(t), sharedServers(t)
	dir := filepath.Join(t.TempDir(), "out")
	// The fault lasts until the button ends the run. No message runs out of attempts meanwhile.
	const fault = "faults=[{kind: workers.fail, from: 2s, for: 9m, fail: {transient: 0.3}}]"
	run := start(t, call{args: append([]string{"run", "steady", "-r", "100", "-z", endless, "--ui", "--label", `note=say "hi" <b>`, "-o", dir,
		"--set", "thresholds=[]", "--set", "topology.tiers=[100ms, 500ms]", "--set", "topology.jitter=false", "--set", "workers.fail.refused=0.1",
		"--breaker", "--set", "workers.breaker.failure_ratio=1", "--set", "retry.attempts=100", "--set", fault}, busy...), env: append(s.env(), "CI=")})
	run.await(livePage)
	url := livePage.FindStringSubmatch(run.out.String())[1]
	p := browser.Open(t, url, webtest.Display{})

	p.Await(`document.getElementById('fault').textContent === 'fault: workers.fail'`)
	p.Await(painted + ` === 7`)
	p.Await(`document.getElementById('tiles').textContent.includes('target 100/s')`)
	before := shownNumber(t, p, "offered")
	p.Await(fmt.Sprintf(`Number(document.querySelector('[data-key=offered] dd').textContent.replaceAll(',', '')) > %d`, before))
	for _, want := range []string{"workers.fail", "messages/s", "age (s)", "half-open", "time since the start of the run (s)"} {
		eventually(t, "the charts to say "+want, func() bool { return slices.Contains(p.DrawnTexts(), want) }) // they are drawn after the text above them
	}
	p.Screenshot("live-running")

	p.Press("#stop", kb.Enter)
	p.Await(`document.getElementById('stop').disabled`)
	r := readRun(t, run.wait(), dir, 130)
	p.Await(`!document.getElementById('verdict').hidden`) // the server is gone by now
	p.Await(`document.getElementById('fault').textContent === ''`)
	p.Screenshot("live-over")
	r.noErrors(t)
	if r.finding(t, "interrupted") == "" || r.Messages.Applied+r.Messages.Refused != r.Messages.Offered || r.Messages.Refused == 0 {
		t.Errorf("account %+v, want all that was offered applied or refused", r.Messages)
	}
	checkPageMatchesResult(t, p, r)
	if problems := p.Problems(); len(problems) > 0 {
		t.Errorf("problems: %q", problems)
	}
	for _, request := range p.Requests() {
		if !strings.HasPrefix(request, url) {
			t.Errorf("the page asked for %s", request)
		}
	}
}

func TestLivePage_showsAMissedThresholdOfAClass(t *testing.T) {
	t.Parallel()
	browser := webtest.Start(t)
	args := append([]string{"run", "steady", "-r", "50", "-z", endless, "--ui", "-o", filepath.Join(t.TempDir(), "out")}, set(
		"load.warmup=0s", "load.classes=[{name: fast}, {name: slow, service: {mean: 40ms}}]", "topology.queues=[{name: own, classes: [slow]}, {name: rest}]",
		"thresholds=[lost=0, p99<1h, queues.own.depth.max<1000000, slow.p99<1ms]")...)
	run := start(t, call{args: append(args, busy...), env: append(sharedServers(t).env(), "CI=")})
	run.await(livePage)
	p := browser.Open(t, livePage.FindStringSubmatch(run.out.String())[1], webtest.Display{})

	const outcomes = `[...document.querySelectorAll('#thresholds th + td')].map((e) => e.textContent).join()`
	const names = `[...document.querySelectorAll('#classes tbody th, #queues tbody th')].map((e) => e.textContent).join()`
	p.Await(outcomes + ` === 'missed so far,not known yet,met so far,met so far'`)
	p.Await(names + ` === 'fast,slow,own,rest'`)
	p.Await(painted + ` === 8`)

	// With 100 samples, the percentiles are known. A stop still leaves them open.
	p.Await(`[...document.querySelectorAll('#account > div')].some((e) => e.dataset.key === 'applied' && Number(e.textContent.replace(/\D/g, '')) > 100)`)
	p.Press("#stop", kb.Enter)
	p.Await(outcomes + ` === 'met so far,met so far,met so far,undecided'`)
	run.wait()
	if problems := p.Problems(); len(problems) > 0 {
		t.Errorf("problems: %q", problems)
	}
}

// checkPageMatchesResult compares every number of the page's account with result.json.
func checkPageMatchesResult(t *testing.T, p *webtest.Page, r run) {
	t.Helper()
	data := must.Get(json.Marshal(r.Messages))(t)
	var messages map[string]any
	must.Do(t, json.Unmarshal(data, &messages))
	keys := webtest.Eval[[]string](p, `[...document.querySelectorAll('#account > div')].map((e) => e.dataset.key)`)
	for _, key := range keys {
		if got, want := shownNumber(t, p, key), messages[key]; float64(got) != want {
			t.Errorf("%s is %d on the page and %v in result.json", key, got, want)
		}
	}
	if len(keys) < 10 {
		t.Errorf("the account has %q only", keys)
	}
	if got := webtest.Eval[string](p, `document.getElementById('verdict-title').textContent`); got != r.Verdict.Word()+": "+rundoc.Headline(r.Result) {
		t.Errorf("the verdict is %q", got)
	}
	if got := webtest.Eval[string](p, `document.getElementById('files').textContent`); !strings.Contains(got, r.dir) {
		t.Errorf("the page does not say where the files are: %q", got)
	}
}
