package cli

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"spillway/internal/report/live"
	"spillway/internal/report/web"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

func TestUI_printsAddressEvenIfQuiet(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		addr          string
		quiet, warned bool
	}{
		"with progress":           {addr: live.DefaultAddr},
		"without":                 {addr: live.DefaultAddr, quiet: true},
		"for every other machine": {addr: "0.0.0.0:0", quiet: true, warned: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			page := live.NewPage()
			server := must.Get(live.Serve(t.Context(), live.Config{Page: page, Addr: row.addr, Assets: web.Page{Script: "draw()"}}))(t)
			defer server.Close(t.Context())
			var out, errs strings.Builder
			a := &app{stdout: &out, stderr: &errs}
			p := a.newPanel(row.quiet)
			a.announcePage(server, p)
			p.Close()
			output, other := out.String(), errs.String()
			if row.quiet {
				output, other = other, output
			}
			if !strings.HasPrefix(output, "live page: "+server.URL()+"\n") || other != "" || strings.Contains(output, "warning") != row.warned {
				t.Errorf("told %q, and %q elsewhere", output, other)
			}
		})
	}
}

func TestInCI(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{"": false, "false": false, "0": false, "true": true, "1": true, "woodpecker": true} {
		if got := inCI(value); got != want {
			t.Errorf("CI=%q is %v, want %v", value, got, want)
		}
	}
}

func TestUI_masksFinalError(t *testing.T) {
	t.Parallel()
	a := &app{stdout: io.Discard, stderr: io.Discard, getenv: func(string) string { return "" }}
	p := a.newPanel(true)
	defer p.Close()
	u := must.Get(a.openUI(secret.NewContext(t.Context(), secretsOf([]string{"--token=hunter2"})), live.DefaultAddr, t.TempDir(), p))(t)
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, u.server.URL()+"events", nil))(t)
	response, err := http.DefaultClient.Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	_ = u.finish(nil, errors.New("hunter2 was refused")) // it returns its argument
	if events := string(must.Get(io.ReadAll(response.Body))(t)); !strings.Contains(events, "xxxxx was refused") {
		t.Errorf("the page got\n%s", events)
	}
}
