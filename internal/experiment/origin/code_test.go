package origin

import (
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/sys/fspath"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

func serviceIn(dir gittest.Repository, command ...string) *profile.Profile {
	return &profile.Profile{Service: profile.UserService{Queue: "orders", Dir: string(dir), Command: command}}
}

// judgeChange says what a finished command's runs are good for after a change: "same", "unknown", or why they are refused.
func judgeChange(t *testing.T, p *profile.Profile, outputs []string, change func()) string {
	t.Helper()
	earlier := Origin{Servers: "RabbitMQ", Code: ReadCode(t.Context(), p, outputs)}
	change()
	now := Origin{Servers: "RabbitMQ", Code: ReadCode(t.Context(), p, outputs)}
	if _, err := now.MayReuse(earlier); err == nil {
		return "same"
	}
	earlier.Unfinished = true
	if _, err := now.MayReuse(earlier); err != nil {
		return err.Error()
	}
	return "unknown"
}

func TestReadCode_withoutGit(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"app.sh": "app.sh has changed", "relay.sh": "relay.sh has changed", "migrate.sh": "migrate.sh has changed", "library.sh": "unknown",
	} {
		dir := gittest.Repository(t.TempDir())
		dir.Write(t, map[string]string{"app.sh": "", "relay.sh": "", "migrate.sh": "", "library.sh": ""})
		p := serviceIn(dir, "sh", "app.sh")
		p.Service.Also = map[string][]string{"relay": {"./relay.sh"}}
		p.Setup.Command = []string{"./migrate.sh"}
		if got := judgeChange(t, p, nil, func() { dir.Write(t, map[string]string{file: "exit 1"}) }); !strings.HasSuffix(got, want) {
			t.Errorf("after an edit of %s: %s, want %s", file, got, want)
		}
	}
}

func TestReadCode_seesATemplate(t *testing.T) {
	t.Parallel()
	p := serviceIn(gittest.Repository(t.TempDir()), "sh")
	p.Service.Files = map[string]string{"app.conf": "app.conf.in"}
	p.Service.Templates = map[string]string{"app.conf": "threads=8"}
	if got := judgeChange(t, p, nil, func() { p.Service.Templates["app.conf"] = "threads=1" }); !strings.HasSuffix(got, "app.conf.in has changed") {
		t.Error(got)
	}
}

func TestReadCode_hasNoPlainChecksumOfANamedFile(t *testing.T) {
	t.Parallel()
	dir := gittest.Repository(t.TempDir())
	dir.Write(t, map[string]string{".env": "PASSWORD=hunter2"})
	text := string(must.Get(json.Marshal(ReadCode(t.Context(), serviceIn(dir, "sh", "--env-file=.env"), nil)))(t))
	if !strings.Contains(text, ".env") || strings.Contains(text, fspath.Checksum(string(dir) + "/.env")[:8]) {
		t.Error(text)
	}
}
