//go:build servers

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestPlan_answersTheSectionAndIsSaved(t *testing.T) {
	t.Parallel()
	const question = `# The question.
load: {rate: 60/s, duration: 3s, classes: [{name: pass_reset}, {name: news, share: 0, backlog: 100, service: {mean: 50ms}}]}
workers: {count: 9, concurrency: 4} # as deployed
thresholds: [news.drain<1h, duplicates=0]
plan: {set: [load.classes.news.backlog=2k]}
`
	dir := t.TempDir()
	file := filepath.Join(dir, "mail.yaml")
	must.Do(t, os.WriteFile(file, []byte(question), 0o600))
	run := func(args ...string) string {
		c := sharedServers(t).call(args...)
		c.dir = dir
		c.env = append(c.env, "TMPDIR="+t.TempDir()) // for a machine lock of its own
		end := spillway(t, c)
		if end.code != 0 {
			t.Fatalf("%v: exit %d:\n%s", args, end.code, end.output())
		}
		return strings.Join(strings.Fields(end.stdout), " ")
	}

	answer := run("plan", "mail.yaml", "--busy-machine", "--set", "load.classes.pass_reset.priority=9", "-o", "out")
	for _, text := range []string{answer, run("plan", "--from", "out")} {
		if !strings.Contains(text, "60 msg/s of") || !strings.Contains(text, "2,000 of news waiting") || !strings.Contains(text, "< 1 h met") {
			t.Errorf("the question is not that of the profile: %s", text)
		}
	}

	save := regexp.MustCompile(`Save spillway (profile set mail.yaml .*?) Next`).FindStringSubmatch(answer)
	if save == nil {
		t.Fatalf("nothing is to be saved: %s", answer)
	}
	run(strings.Fields(save[1])...)
	saved := string(must.Get(os.ReadFile(file))(t))
	for _, want := range []string{"{name: pass_reset, priority: 9}", "backlog: 100,", "} # as deployed\n"} {
		if !strings.Contains(saved, want) || strings.Contains(saved, "count: 9") {
			t.Errorf("want %q and fewer workers in\n%s", want, saved)
		}
	}
}
