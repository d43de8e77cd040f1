//go:build all

package live

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/observe/livefeed"
	"spillway/internal/report/web/webtest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// hostile is a text that a page must display verbatim.
const hostile = `"quoted" <script>document.title = "taken"</script> & <img src=x onerror=alert(1)>`

// played is a page in the middle of a run with a fault.
func played(t *testing.T) *site {
	t.Helper()
	s := serve(t, DefaultAddr)
	s.Begin(livefeed.Run{ID: "run-1", Name: "outage", HasBreaker: true, Labels: map[string]string{"note": hostile}, PlannedSeconds: 60, Tiers: []string{"5s", hostile}})
	s.SetPhase("load")
	for i := range 60 {
		step := raw(i)
		step.Tiers = []int{i, 2 * i}
		step.Expected = new(float64(i))
		s.Add(step)
	}
	s.Fault("postgres.stop", "", true, 12)
	_, _ = io.WriteString(s.Page, hostile+"\n")
	return s
}

const textOf = `document.querySelector(%q).textContent`

// shown is the content and layout of the page in a browser.
var shown = map[string]func(t *testing.T, b *webtest.Browser){
	"hostile texts are shown as they are": func(t *testing.T, b *webtest.Browser) {
		s := played(t)
		p := b.Open(t, s.URL(), webtest.Display{})
		p.Await(`document.querySelectorAll('canvas').length === 7`)
		for selector, want := range map[string]string{"#identity": "run-1 · note=" + hostile, "#words": hostile} {
			if got := webtest.Eval[string](p, fmt.Sprintf(textOf, selector)); got != want {
				t.Errorf("%s is %q, want %q", selector, got, want)
			}
		}
		if legends := webtest.Eval[[]string](p, `[...document.querySelectorAll('.legend .name')].map((e) => e.textContent)`); !slices.Contains(legends, "in tier "+hostile) {
			t.Errorf("legends %q lack the tier", legends)
		}
		s.Finish(End{Error: hostile, Dir: "/tmp/" + hostile})
		p.Await(`!document.getElementById('verdict').hidden`)
		if got := webtest.Eval[string](p, fmt.Sprintf(textOf, "#verdict")); !strings.Contains(got, "No result: "+hostile) || !strings.Contains(got, "/tmp/"+hostile) {
			t.Errorf("the verdict is %q", got)
		}
		if n := webtest.Eval[int](p, `document.querySelectorAll('script').length + document.querySelectorAll('img').length`); n != 1 || len(p.Problems()) > 0 {
			t.Errorf("%d scripts and pictures, want the page's own script; problems %q", n, p.Problems())
		}
	},
	// A label may reverse the direction of the following text, and may be as long as a profile
	// allows.
	"labels keep their neighbours in place": func(t *testing.T, b *webtest.Browser) {
		s := serve(t, DefaultAddr)
		labels := map[string]string{"a": "turned\u202eround", "b": "closed\u2069\u202eearly", "c": strings.Repeat("long ", 800), "d": "می\u200cخواهم"}
		for i := range 96 {
			labels[fmt.Sprintf("more-%02d", i)] = "x"
		}
		s.Begin(livefeed.Run{ID: "run-1", Name: "outage", Labels: labels, PlannedSeconds: 60})
		p := b.Open(t, s.URL(), webtest.Display{})
		p.Await(`document.querySelectorAll('#identity bdi').length === 10`)
		p.Screenshot("live-labels")
		// Each part must be positioned after the previous one, or on a later line.
		if inOrder := webtest.Eval[bool](p, `[...document.querySelectorAll('#identity bdi')].map((e) => e.getBoundingClientRect())
			.every((at, i, all) => i === 0 || at.top >= all[i - 1].bottom - 1 || at.left >= all[i - 1].right)`); !inOrder {
			t.Error("a label has moved its neighbours")
		}
		if height := webtest.Eval[float64](p, `document.querySelector('header').getBoundingClientRect().height`); height > 200 {
			t.Errorf("the head is %v pixels high, and leaves no room for the rest", height)
		}
		if last := webtest.Eval[string](p, `document.querySelector('#identity bdi:last-child').textContent`); last != "92 more labels" {
			t.Errorf("after the first labels stands %q", last)
		}
	},
	"the four measures lead, and unknown is not 0": func(t *testing.T, b *webtest.Browser) {
		s := played(t)
		for i, rate := range []float64{813, 40} {
			step := raw(60 + i)
			step.Tiers, step.StormReturns = []int{0, 0}, &rate
			s.Add(step)
		}
		p := b.Open(t, s.URL(), webtest.Display{})
		p.Await(`document.getElementById('tiles').textContent.includes('Retry storm size813/speak so far; now 40/s')`)
		s.Finish(End{Result: &result.Result{OldestAge: result.OldestAges{Unsettled: &result.Age{Max: 26.4}}, RetryStorm: result.Storm{SizePerSecond: new(813.0)}}})
		p.Await(`!document.getElementById('verdict').hidden`)
		got := webtest.Eval[[]string](p, `[...document.querySelectorAll('.tile')].slice(0, 4).map((e) => e.children[0].textContent + ': ' + e.children[1].textContent)`)
		want := []string{"Oldest-message age: 26.4 s", "Confirm latency: not measured", "Retry storm size: 813/s", "Inbox throughput: not measured"}
		if !slices.Equal(got, want) {
			t.Errorf("tiles = %q, want %q", got, want)
		}
	},
	"a breaker that is off is not called closed": func(t *testing.T, b *webtest.Browser) {
		for enabled, want := range map[bool]string{false: "Breakeroff", true: "Breakerclosed"} {
			s := serve(t, DefaultAddr)
			s.Begin(livefeed.Run{ID: "run-1", Name: "orders", Settings: "100 msg/s", HasBreaker: enabled, Labels: map[string]string{}, PlannedSeconds: 60, Tiers: []string{}})
			s.Add(livefeed.Step{At: 1, Breaker: breakerClosed, Tiers: []int{}})
			p := b.Open(t, s.URL(), webtest.Display{})
			p.Await(`document.getElementById('tiles').textContent.includes('` + want + `')`)
			p.Await(`document.getElementById('identity').textContent.startsWith('100 msg/s')`)
		}
	},
	"the outcome bar shares out all offered messages": func(t *testing.T, b *webtest.Browser) {
		s := serve(t, DefaultAddr)
		s.Begin(livefeed.Run{ID: "run-1", Name: "orders", Labels: map[string]string{}, PlannedSeconds: 60, Tiers: []string{}})
		s.Add(livefeed.Step{At: 1, Offered: 348, Applied: new(324.0), Tiers: []int{}})
		p := b.Open(t, s.URL(), webtest.Display{})
		p.Await(`document.querySelector('[data-key=rest]')?.textContent === 'outcome not known yet24'`)
		const shares = `[...document.querySelectorAll('#flow i')].map((e) => e.className + ' ' + Math.round(100 * e.offsetWidth / e.parentNode.offsetWidth)).join(', ')`
		if got, want := webtest.Eval[string](p, shares), "c-teal 93, c-rest 7"; got != want {
			t.Errorf("the bar has %q, want %q", got, want)
		}
	},
	"a failure has its cause and fix": func(t *testing.T, b *webtest.Browser) {
		s := played(t)
		s.Finish(End{Result: &result.Result{Verdict: result.Fail, Messages: result.Messages{Lost: 2}, Findings: []result.Finding{
			{Severity: result.Error, Code: "lost", What: "lost: 2", Detail: "x-seq [1 2]"},
			{Severity: result.Error, Code: result.CodeAutoAck, What: "2 messages were lost", Why: "auto-ack", Fix: "ack after the commit"},
		}}})
		p := b.Open(t, s.URL(), webtest.Display{})
		p.Await(`!document.getElementById('verdict').hidden`)
		got := strings.Join(strings.Fields(webtest.Eval[string](p, `document.getElementById('verdict').innerText`)), " ")
		if want := "FAIL: 2 messages were lost Why Auto-ack Fix Ack after the commit Messages 0 offered, 0 applied; 2 lost, 0 duplicated, 0 parked"; got != want {
			t.Errorf("the verdict is %q, want %q", got, want)
		}
	},
	"many classes and queues, on a laptop": showsParts(webtest.Display{}),
	"many classes and queues, on a phone":  showsParts(webtest.Display{Width: 360, Dark: true}),

	"light, on a laptop": isForEverybody(webtest.Display{}),
	"dark, on a phone":   isForEverybody(webtest.Display{Width: 360, Dark: true}),
	// Simulates the end of a run whose service does not report its completions.
	"effects that nobody checked are no numbers": func(t *testing.T, b *webtest.Browser) {
		s := played(t)
		p := b.Open(t, s.URL(), webtest.Display{})
		p.Await(`document.querySelector('[data-key=applied] dd')?.textContent === '–'`)
		s.Finish(End{Result: &result.Result{Verdict: result.Pass, Messages: result.Messages{Offered: 60, Settled: 60}}})
		p.Await(`document.querySelector('[data-key=settled] dd')?.textContent === '60'`)
		for _, key := range []string{"applied", "lost", "duplicate_effects", "missing_effects"} {
			if got := webtest.Eval[string](p, fmt.Sprintf(textOf, "[data-key="+key+"] dd")); got != "–" {
				t.Errorf("%s is %q, want it unknown", key, got)
			}
		}
	},
	"a page that loses its connection comes back": func(t *testing.T, b *webtest.Browser) {
		s := played(t)
		link := newLink(t, s.listener.Addr().String())
		p := b.Open(t, strings.Replace(s.URL(), s.listener.Addr().String(), link.Addr().String(), 1), webtest.Display{})
		p.Await(`document.querySelector('[data-key=offered] dd')?.textContent === '60'`)
		link.cut()
		p.Await(`!document.getElementById('trouble').hidden`)
		for i := range 40 {
			s.Add(raw(60 + i))
		}
		link.mend()
		p.Await(`document.querySelector('[data-key=offered] dd')?.textContent === '100'`)
		if hidden := webtest.Eval[bool](p, `document.getElementById('trouble').hidden`); !hidden {
			t.Error("the page still says that the connection is gone")
		}
	},
}

func TestThePageInABrowser(t *testing.T) {
	t.Parallel()
	b := webtest.Start(t)
	for name, look := range shown {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			look(t, b)
		})
	}
}

// isForEverybody checks accessibility during a run and at its end. Colours do not depend on the
// width, so two displays cover both themes and both widths.
func isForEverybody(look webtest.Display) func(*testing.T, *webtest.Browser) {
	return func(t *testing.T, b *webtest.Browser) {
		s := played(t)
		p := b.Open(t, s.URL(), look)
		p.Await(`document.querySelectorAll('canvas').length === 7`)
		running := p.Violations()
		s.Finish(End{Report: "/results/run-1/report.html", Result: &result.Result{
			Verdict: result.Fail, Findings: []result.Finding{{Severity: result.Error, What: "threshold"}, {Severity: result.Warning, What: "slow"}},
		}})
		p.Await(`!document.getElementById('verdict').hidden`)
		if over := p.Violations(); len(running)+len(over) > 0 {
			t.Errorf("while the run goes on: %q\nat its end: %q", running, over)
		}
		if wide := webtest.Eval[int](p, `document.documentElement.scrollWidth - innerWidth`); wide > 0 {
			t.Errorf("the page is %d pixels wider than the window", wide)
		}
	}
}

// showsParts checks the tables, and that the charts follow the worst classes.
func showsParts(look webtest.Display) func(*testing.T, *webtest.Browser) {
	return func(t *testing.T, b *webtest.Browser) {
		interim := resulttest.ManyParts()
		interim.Verdict = ""
		interim.Thresholds = append(interim.Thresholds, result.ThresholdOutcome{Expression: hostile, Undecided: true})

		s := serve(t, DefaultAddr)
		s.Begin(livefeed.Run{
			Name: "busy", Labels: map[string]string{}, PlannedSeconds: 60, Tiers: []string{},
			Classes: interim.ClassNames(), Queues: interim.QueueNames(),
		})
		s.Fault("workers.slow", "c07", true, 1)
		for i := range 10 {
			step := raw(i)
			step.Queues = make([]livefeed.QueueStep, 20)
			for class := range 32 {
				step.Classes = append(step.Classes, livefeed.ClassStep{Oldest: float64(class)})
			}
			s.Add(step)
		}
		p := b.Open(t, s.URL(), look)
		p.Await(`document.querySelectorAll('canvas').length === 8 && document.getElementById('classes').hidden`)

		s.SetInterim(interim)
		p.Await(`!document.getElementById('classes').hidden`)
		const texts = `[...document.querySelectorAll(%q)].map((e) => [...e.children].map((c) => c.textContent).join(' ').trim())`
		for selector, want := range map[string][]string{
			"#thresholds tr.missed":        {"Latency p99 of c07 < 1 s missed so far 7.00 s"},
			"#thresholds tbody tr + tr":    {"Retries = 0 met so far 0", hostile + " not known yet -"},
			"#classes tr:nth-child(-n+2)":  {"Class offered latency p50 latency p99 oldest", "c07 100 1.00 ms 7.00 s 7.00 s", "c31 100 1.00 ms 31.0 s 31.0 s"},
			"#queues tbody tr:first-child": {"q19 2 - - 19.0 s - -"},
			".chart:first-child [aria-pressed=true]": {
				"all unsettled 0 s", "c31 31 s", "c30 30 s", "c29 29 s", "c28 28 s", "c27 27 s", "c26 26 s", "c25 25 s", "c07 7 s", "c24 24 s", "c23 23 s",
			},
		} {
			if got := webtest.Eval[[]string](p, fmt.Sprintf(texts, selector)); !slices.Equal(got, want) {
				t.Errorf("%s has %q, want %q", selector, got, want)
			}
		}
		if got := webtest.Eval[string](p, fmt.Sprintf(textOf, "#fault")); got != "fault: workers.slow of class c07" {
			t.Errorf("the fault is %q", got)
		}
		if wide := webtest.Eval[int](p, `document.documentElement.scrollWidth - innerWidth`); wide > 0 || len(p.Violations())+len(p.Problems()) > 0 {
			t.Errorf("%d pixels too wide; violations %q; problems %q", wide, p.Violations(), p.Problems())
		}

		s.Finish(End{Result: resulttest.ManyParts()})
		p.Await(`document.querySelector('#thresholds .missed td').textContent === 'missed'`)
	}
}

// link forwards connections to an address. After a cut, it allows none until it is restored.
type link struct {
	net.Listener
	to string

	mu   sync.Mutex // guards the next two
	open []net.Conn
	down bool
}

func newLink(t *testing.T, to string) *link {
	t.Helper()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	l := &link{Listener: listener, to: to}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { l.forward(client) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		l.cut()
		serving.Wait()
	})
	return l
}

func (l *link) forward(client net.Conn) {
	server, err := net.Dial("tcp", l.to)
	if err != nil {
		client.Close()
		return
	}
	l.mu.Lock()
	l.open = append(l.open, client, server)
	if l.down {
		l.hangUp()
	}
	l.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { _, _ = io.Copy(server, client); server.Close() })
	both.Go(func() { _, _ = io.Copy(client, server); client.Close() })
	both.Wait()
}

func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = true
	l.hangUp()
}

func (l *link) mend() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = false
}

// hangUp closes all connections. The caller holds mu.
func (l *link) hangUp() {
	for _, c := range l.open {
		c.Close()
	}
	l.open = nil
}
