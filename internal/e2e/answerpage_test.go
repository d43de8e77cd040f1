//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestCompare_writesPageAndOneLinePerRun(t *testing.T) {
	t.Parallel()
	const markup, token = "<img src=x>", "correct-horse-battery-staple"
	work := t.TempDir()
	dir := filepath.Join(work, "out "+markup)
	args := []string{"compare", "--run", "--pairs", "1", "-o", dir, "--label", "note=" + markup + token}
	for _, side := range []string{"a", "b"} {
		file := filepath.Join(work, side+markup+token+".yaml")
		must.Do(t, os.WriteFile(file, []byte("name: mine\nload: {rate: 100, duration: 2s}\nexpect: {busy_machine: true}\n"), 0o600))
		args = append(args, file)
	}
	end := spillway(t, call{args: args, env: append(sharedServers(t).env(), "SPILLWAY_REMOTE_WRITE_TOKEN="+token)})
	page := filepath.Join(dir, result.FileReport)
	if end.code != result.ExitInvalid || !strings.Contains(end.stdout, page) {
		t.Fatalf("exit %d, want %d for too few pairs, and the page's path\n%s", end.code, result.ExitInvalid, end.output())
	}
	if steps := regexp.MustCompile(`(?m)^pair 1 of 1\b`).FindAllString(end.stdout, -1); len(steps) != 2 || regexp.MustCompile("s load |provision: |\x1b").MatchString(end.stdout) {
		t.Errorf("want one line for each of 2 runs:\n%s", end.stdout)
	}
	html := string(must.Get(os.ReadFile(page))(t))
	links := regexp.MustCompile(`href="([^"#]+)"`).FindAllStringSubmatch(html, -1) // not those of the table of contents
	if len(links) != 2 {
		t.Fatalf("links %q, want one to each run", links)
	}
	for _, name := range []string{result.FileReport, links[0][1], links[1][1]} {
		text := string(must.Get(os.ReadFile(filepath.Join(dir, name)))(t))
		if strings.Contains(text, markup) || !strings.Contains(text, "&lt;img src=x&gt;") || strings.Contains(text, token) {
			t.Errorf("%s lacks the escaped text, or has markup or the token", name)
		}
	}
	must.Do(t, os.Remove(page))
	if again := spillway(t, call{args: []string{"report", dir}}); again.code != 0 || string(must.Get(os.ReadFile(page))(t)) != html {
		t.Errorf("report renders another page: exit %d\n%s", again.code, again.output())
	}
}
