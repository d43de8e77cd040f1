package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"spillway/internal/console"
	"spillway/internal/report/live"
	"spillway/internal/report/web"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
)

// uiCloseTimeout limits the wait for browsers to receive the final result.
const uiCloseTimeout = 3 * time.Second

// ui is the live page of a run and its server. A nil ui is a run without one.
type ui struct {
	page       *live.Page
	server     *live.Server
	secrets    *secret.Set
	dir        string
	unregister func() bool // unregisters the interrupt callback
}

// openUI serves the live page and prints its URL. It returns nil if the page is disabled.
func (a *app) openUI(ctx context.Context, addr, dir string, p *console.Panel) (*ui, error) {
	if addr == "" {
		return nil, nil
	}
	if inCI(a.getenv("CI")) {
		p.Logf("live page: off, since $CI is set")
		return nil, nil
	}
	u := &ui{page: live.NewPage(), dir: dir, secrets: secret.From(ctx)}
	var err error
	u.server, err = live.Serve(ctx, live.Config{Page: u.page, Addr: addr, Assets: web.Live(), Stop: func() { interrupt.Trigger(ctx) }})
	if err != nil {
		return nil, exit.Environment(fmt.Errorf("--ui %s: %w", addr, err))
	}
	u.unregister = context.AfterFunc(ctx, u.page.SetStopping)
	a.announcePage(u.server, p)
	p.AttachPage(u.page, u.server.URL()) // after announce, to keep the URL out of the page's own log
	return u, nil
}

// inCI reports whether a value of $CI indicates a CI job. Most providers set it to true.
func inCI(value string) bool {
	on, err := strconv.ParseBool(value)
	return value != "" && (on || err != nil)
}

// announcePage prints the page's URL, even with --quiet, since the page is unreachable without it.
func (a *app) announcePage(s *live.Server, p *console.Panel) {
	logf := p.Logf
	if p.IsQuiet() {
		logf = func(format string, args ...any) { fmt.Fprintf(a.stderr, format+"\n", args...) }
	}
	logf("live page: %s", s.URL())
	if s.Exposed() {
		logf("warning: other machines can reach the live page, which is not encrypted: anyone with its URL can watch and stop this run")
	}
}

// livePage returns the page that the run reports to, or nil.
func (u *ui) livePage() *live.Page {
	if u == nil {
		return nil
	}
	return u.page
}

// finish sends the result or the error to the browsers and stops serving. It returns err.
func (u *ui) finish(res *result.Result, err error) error {
	if u == nil {
		return err
	}
	u.unregister()
	end := live.End{Result: res, Dir: u.dir}
	if absolute, absErr := filepath.Abs(u.dir); absErr == nil {
		end.Dir = absolute
	}
	if report := filepath.Join(end.Dir, result.FileReport); fspath.Exists(report) {
		end.Report = report
	}
	if err != nil {
		end.Error = u.secrets.Redact(err.Error())
	}
	u.page.Finish(end)
	ctx, cancel := context.WithTimeout(context.Background(), uiCloseTimeout)
	defer cancel()
	_ = u.server.Close(ctx) // slow browsers are disconnected
	return err
}
