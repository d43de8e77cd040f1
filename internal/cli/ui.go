package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"spillway/internal/input/secret"
	"spillway/internal/result"
	"spillway/internal/ui/live"
	"spillway/internal/ui/web"
)

// uiCloseTimeout bounds the wait for browsers that have not been given the end of a run yet.
const uiCloseTimeout = 3 * time.Second

// ui is the live page of a run and its server. A nil ui is a run without one.
type ui struct {
	page    *live.Page
	server  *live.Server
	secrets *secret.Set
	folder  string
	forget  func() bool // of the interruption
}

// openUI serves the live page when a run was asked for it, and tells its address.
func (a *app) openUI(ctx context.Context, addr, folder string, p *panel) (*ui, error) {
	if addr == "" {
		return nil, nil
	}
	if inCI(a.getenv("CI")) {
		p.say("live page: off, since $CI is set")
		return nil, nil
	}
	u := &ui{page: live.NewPage(), folder: folder, secrets: secret.From(ctx)}
	var err error
	u.server, err = live.Serve(ctx, live.Config{Page: u.page, Addr: addr, Look: web.Live(), Stop: func() { interrupt(ctx) }})
	if err != nil {
		return nil, environmentError(fmt.Errorf("--ui %s: %w", addr, err))
	}
	u.forget = context.AfterFunc(ctx, u.page.Stopping)
	a.announce(u.server, p)
	p.page, p.address = u.page, u.server.URL() // after its address was said: the page need not tell its own
	return u, nil
}

// inCI reports whether a value of $CI says that nobody is there to look: most services set it to true.
func inCI(value string) bool {
	on, err := strconv.ParseBool(value)
	return value != "" && (on || err != nil)
}

// announce tells where the page is, also to who wants no progress: without its address there is no way to it.
func (a *app) announce(s *live.Server, p *panel) {
	say := p.say
	if p.quiet {
		say = func(format string, args ...any) { fmt.Fprintf(a.stderr, format+"\n", args...) }
	}
	say("live page: %s", s.URL())
	if s.Exposed() {
		say("warning: other machines can reach the live page, and it is not encrypted: who knows its address can see this run and stop it")
	}
}

// shown returns the page that a run tells what happens; nil for none.
func (u *ui) shown() *live.Page {
	if u == nil {
		return nil
	}
	return u.page
}

// finish gives every browser the result, or the error for which there is none, and stops serving. It returns err.
func (u *ui) finish(res *result.Result, err error) error {
	if u == nil {
		return err
	}
	u.forget()
	end := live.End{Result: res, Folder: u.folder}
	if absolute, absErr := filepath.Abs(u.folder); absErr == nil {
		end.Folder = absolute
	}
	if report := filepath.Join(end.Folder, result.FileReport); isFile(report) {
		end.Report = report
	}
	if res != nil {
		end.Sentence = res.Sentence()
	}
	if err != nil {
		end.Error = u.secrets.Redact(err.Error())
	}
	u.page.Finish(end)
	ctx, cancel := context.WithTimeout(context.Background(), uiCloseTimeout)
	defer cancel()
	_ = u.server.Close(ctx) // a browser that does not read its end is cut off
	return err
}

func isFile(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
