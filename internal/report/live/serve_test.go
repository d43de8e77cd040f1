package live

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/observe/livefeed"
	"spillway/internal/report/web"
	"spillway/internal/result"
	"spillway/internal/testutil/leaktest"
	"spillway/internal/testutil/must"
)

// patience is the timeout of every wait, over a hundred times what any of them needs.
const patience = 5 * time.Minute

// site is a served page.
type site struct {
	*Page
	*Server
	stops atomic.Int64 // accepted button presses
}

func serve(t *testing.T, addr string) *site {
	t.Helper()
	s := &site{Page: NewPage()}
	var err error
	s.Server, err = Serve(t.Context(), Config{
		Page: s.Page, Addr: addr, Stop: func() { s.stops.Add(1) },
		Assets: web.Live(),
	})
	must.Do(t, err)
	t.Cleanup(func() {
		s.Finish(End{})
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		must.Do(t, s.Close(ctx))
	})
	return s
}

// answer is the response to a request.
type answer struct {
	status int
	header http.Header
	body   io.Reader // open until the test ends
}

// ask sends a request over a new connection. headers are name-value pairs; Host sets the request's
// host.
func ask(t *testing.T, method, url string, headers ...string) answer {
	t.Helper()
	r := must.Get(http.NewRequestWithContext(t.Context(), method, url, nil))(t)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if host := r.Header.Get("Host"); host != "" {
		r.Host = host
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(r)
	must.Do(t, err)
	t.Cleanup(func() { response.Body.Close() })
	return answer{response.StatusCode, response.Header, response.Body}
}

// browser reads a stream as the page does.
type browser struct {
	t     *testing.T
	lines *bufio.Scanner
	state state
	steps []livefeed.Step
}

func open(t *testing.T, s *site) *browser {
	t.Helper()
	r := ask(t, http.MethodGet, s.URL()+"events")
	if kind := r.header.Get("Content-Type"); r.status != http.StatusOK || kind != "text/event-stream" {
		t.Fatalf("status %d, %s", r.status, kind)
	}
	b := &browser{t: t, lines: bufio.NewScanner(r.body)}
	b.lines.Buffer(nil, 10<<20)
	if !b.lines.Scan() || b.lines.Text() != "retry: 1000" || !b.lines.Scan() || b.lines.Text() != "" {
		t.Fatalf("the stream begins with %q", b.lines.Text())
	}
	return b
}

// next reads one event. It returns false at the end of the stream.
func (b *browser) next() bool {
	b.t.Helper()
	if !b.lines.Scan() {
		return false
	}
	data, ok := strings.CutPrefix(b.lines.Text(), "data: ")
	var n update
	if err := json.Unmarshal([]byte(data), &n); !ok || err != nil || !b.lines.Scan() || b.lines.Text() != "" {
		b.t.Fatalf("not an event with an empty line after it: %q, %v", data, err)
	}
	if n.State != nil {
		b.state = *n.State
	}
	if len(n.Steps) > 0 {
		b.steps = append(b.steps[:n.From], n.Steps...)
	}
	return true
}

// until reads events until a condition holds.
func (b *browser) until(what string, holds func() bool) {
	b.t.Helper()
	for !holds() {
		if !b.next() {
			b.t.Fatalf("the stream ended before %s, after %d steps", what, len(b.steps))
		}
	}
}

func TestABrowserIsToldWhatARunTells(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	b := open(t, s)
	b.until("the first state", func() bool { return b.state.Log != nil })
	if b.state.Run != nil || b.state.Phase != "" {
		t.Errorf("before the run: %+v", b.state)
	}
	s.Begin(livefeed.Run{ID: "run-1", Labels: map[string]string{"note": `say "hi" <b>`}, Tiers: []string{"5s"}})
	s.SetPhase("load")
	_, _ = io.WriteString(s.Page, "one\ntwo\n")
	s.Fault("postgres.stop", "", true, 3)
	s.Add(raw(0))
	s.Add(raw(1))
	b.until("two steps and a fault", func() bool { return len(b.steps) == 2 && len(b.state.Faults) == 1 })
	if b.state.Run == nil || b.state.Run.Labels["note"] != `say "hi" <b>` || b.state.Phase != "load" || strings.Join(b.state.Log, "|") != "one|two" {
		t.Errorf("state %+v", b.state)
	}
	if f := b.state.Faults[0]; f.Kind != "postgres.stop" || f.StartSeconds != 3 || f.EndSeconds != nil || b.steps[1].Offered != 2 {
		t.Errorf("fault %+v, steps %+v", f, b.steps)
	}
	s.Fault("postgres.stop", "", false, 8)
	s.SetStopping()
	b.until("the healing and the stop", func() bool { return b.state.Faults[0].EndSeconds != nil && b.state.Stopping })
	if end := *b.state.Faults[0].EndSeconds; end != 8 {
		t.Errorf("healed at %v, want 8", end)
	}
}

func TestABrowserThatComesLateGetsTheWholeRun(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	for i := range maxSteps + 10 {
		s.Add(raw(i))
	}
	s.Begin(livefeed.Run{ID: "run-1"})
	b := open(t, s)
	b.next()
	if n := len(b.steps); n != maxSteps/2+5 || b.steps[0].At != 1 || b.steps[n-1].Offered != maxSteps+10 || b.state.Run.ID != "run-1" {
		t.Errorf("the first event has %d steps and %+v", n, b.state)
	}
}

func TestTheStreamEndsWithTheResultAndTheServerWaitsUntilItIsRead(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	b := open(t, s)
	b.next()
	s.Add(raw(0))
	s.Finish(End{Result: &result.Result{Verdict: result.Pass}, Report: "/results/run-1/report.html"})
	if err := s.Close(t.Context()); err != nil { // no reader meanwhile, so the data is buffered in the connection
		t.Error(err)
	}
	for b.next() {
	}
	if e := b.state.End; e == nil || e.Result.Verdict != result.Pass || e.Report != "/results/run-1/report.html" || len(b.steps) != 1 {
		t.Errorf("the last that the browser knows is %+v", b.state)
	}
}

func TestABrowserThatDoesNotReadHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	s.writeTimeout = patience // so the client is not dropped before the end
	open(t, s)                // and never read again
	awake := open(t, s)
	_, _ = io.WriteString(s.Page, strings.Repeat(strings.Repeat("x", maxLineBytes)+"\n", maxLogLines))
	for i := range 40 { // 200 kB of log each, far more than a connection buffers
		s.Add(raw(i))
		s.SetPhase("load")
		awake.until("the next step", func() bool { return len(awake.steps) == i+1 })
	}
	s.Finish(End{})
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := s.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("closing ended with %v, want the sleeper cut off", err)
	}
}

func TestOnlyTheLatestWordsAreKept(t *testing.T) {
	t.Parallel()
	p := NewPage()
	for i := range 3 * maxLogLines {
		_, _ = io.WriteString(p, strings.Repeat("x", i+1)+"\n")
	}
	_, _ = io.WriteString(p, strings.Repeat("€", maxLineBytes))
	words := p.updateFor(&reader{}).State.Log
	if len(words) != maxLogLines || len(words[maxLogLines-2]) != 3*maxLogLines || words[maxLogLines-1] != strings.Repeat("€", maxLineBytes/3) {
		t.Errorf("%d lines, the last two of %d and %d bytes", len(words), len(words[maxLogLines-2]), len(words[maxLogLines-1]))
	}
}

func TestTheButtonStopsTheRun(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	origin := "http://" + s.listener.Addr().String()
	if r := ask(t, http.MethodPost, s.URL()+"stop", "Origin", origin, "Sec-Fetch-Site", "same-origin"); r.status != http.StatusAccepted || s.stops.Load() != 1 {
		t.Errorf("status %d, %d stops", r.status, s.stops.Load())
	}
	if r := ask(t, http.MethodGet, s.URL()+"stop"); r.status < 400 || s.stops.Load() != 1 {
		t.Errorf("a link that is followed: status %d, %d stops", r.status, s.stops.Load())
	}
}

func TestStrangersAreRefused(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	for name, row := range map[string]struct {
		method, path string // {} is the token
		headers      []string
		want         int
	}{
		"the page itself":                              {"GET", "/{}/", nil, 200},
		"the page without its last slash":              {"GET", "/{}", nil, 303},
		"the page through a tunnel":                    {"GET", "/{}/", []string{"Host", "localhost:9000"}, 200},
		"the page by another address of this machine":  {"GET", "/{}/", []string{"Host", "[::1]:9000"}, 200},
		"a website that rebound its name, with all":    {"GET", "/{}/events", []string{"Host", "evil.example"}, 403},
		"the same with our port":                       {"POST", "/{}/stop", []string{"Host", "evil.example:80", "Origin", "http://evil.example:80"}, 403},
		"a name that begins like an address":           {"GET", "/{}/", []string{"Host", "127.0.0.1.evil.example"}, 403},
		"no token":                                     {"GET", "/", nil, 404},
		"the events without the token":                 {"GET", "/events", nil, 404},
		"the button without the token":                 {"POST", "/stop", nil, 404},
		"a token that is too short":                    {"GET", "/ABC/events", nil, 404},
		"the button from another website":              {"POST", "/{}/stop", []string{"Sec-Fetch-Site", "cross-site"}, 403},
		"the same from a browser that sends no site":   {"POST", "/{}/stop", []string{"Origin", "https://evil.example"}, 403},
		"the button from another port of this machine": {"POST", "/{}/stop", []string{"Sec-Fetch-Site", "same-site"}, 403},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := "http://" + s.listener.Addr().String() + strings.ReplaceAll(row.path, "{}", s.token)
			r := ask(t, row.method, url, row.headers...)
			if r.status != row.want {
				t.Errorf("status %d, want %d", r.status, row.want)
			}
			for _, want := range [][2]string{
				{"Content-Security-Policy", "default-src 'none'"}, {"Content-Security-Policy", "frame-ancestors 'none'"},
				{"X-Content-Type-Options", "nosniff"}, {"Cross-Origin-Resource-Policy", "same-origin"},
				{"Referrer-Policy", "no-referrer"}, {"Cache-Control", "no-store"},
			} {
				if got := r.header.Get(want[0]); !strings.Contains(got, want[1]) {
					t.Errorf("%s is %q, want %s in it", want[0], got, want[1])
				}
			}
			if got, allowed := r.header["Access-Control-Allow-Origin"]; allowed {
				t.Errorf("other websites may read it: %q", got)
			}
		})
	}
	t.Cleanup(func() {
		if n := s.stops.Load(); n != 0 {
			t.Errorf("strangers stopped the run %d times", n)
		}
	})
}

func TestANameIsServedWhenItWasGiven(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		header, given string
		want          bool
	}{
		"the name that was given":      {"bench.test:8080", "bench.test", true},
		"the same in capitals":         {"Bench.Test", "bench.test", true},
		"another name":                 {"evil.example:8080", "bench.test", false},
		"any address":                  {"192.0.2.7:8080", "0.0.0.0", true},
		"an address without its port":  {"[2001:db8::1]", "127.0.0.1", true},
		"no name":                      {"", "127.0.0.1", false},
		"a name that ends like a name": {"evil-localhost", "127.0.0.1", false},
	} {
		if got := trustedHost(row.header, row.given); got != row.want {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

func TestWithoutAHostThePageIsServedToThisMachineOnly(t *testing.T) {
	t.Parallel()
	for addr, want := range map[string]string{
		":8080": "127.0.0.1:8080", "localhost:0": "127.0.0.1:0", "0.0.0.0:1": "0.0.0.0:1", "[::1]:65535": "[::1]:65535",
		"8080": "", "127.0.0.1": "", "127.0.0.1:http": "", "127.0.0.1:65536": "", "": "",
	} {
		host, port, err := splitAddr(addr)
		if got := net.JoinHostPort(host, port); (err == nil && got != want) || (err != nil) != (want == "") {
			t.Errorf("%q is %s, %v; want %q", addr, got, err, want)
		}
	}
}

func TestAPageForEverybodySaysSo(t *testing.T) {
	t.Parallel()
	if s := serve(t, DefaultAddr); s.Exposed() {
		t.Errorf("%s is said to be exposed", s.URL())
	}
	if s := serve(t, "0.0.0.0:0"); !s.Exposed() || !strings.HasPrefix(s.URL(), "http://127.0.0.1:") {
		t.Errorf("%s is not said to be exposed, or has an address that is none", s.URL())
	}
}

func TestBrowsersBeyondTheBoundAreRefused(t *testing.T) {
	t.Parallel()
	s := serve(t, DefaultAddr)
	for range maxStreams {
		open(t, s).next()
	}
	if r := ask(t, http.MethodGet, s.URL()+"events"); r.status != http.StatusServiceUnavailable {
		t.Errorf("status %d, want 503", r.status)
	}
}

func TestANilPageTakesEverything(t *testing.T) {
	t.Parallel()
	var p *Page
	p.Begin(livefeed.Run{})
	p.SetPhase("load")
	p.Fault("postgres.stop", "", true, 1)
	p.Add(livefeed.Step{})
	if n, err := p.Write([]byte("four")); n != 4 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	p.Finish(End{})
}

func TestMain(m *testing.M) { leaktest.Main(m) }
