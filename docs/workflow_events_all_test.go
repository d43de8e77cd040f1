//go:build all

package docs_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

var choiceByEvent = regexp.MustCompile(`^\$\{\{ github\.event_name == '(\w+)' && '(\w+)' \|\| '(\w+)' \}\}$`)

// gitHubCommand returns the command that the example gives the Action, or "" if it ignores the event.
func (r *runner) gitHubCommand() string {
	workflow := readWorkflow[gitHubWorkflow](r.t, "gate-workflow.yml")
	event := "pull_request"
	if r.branch != "" {
		event = "push"
	}
	filter, listens := workflow.On[event]
	if !listens || (filter.Branches != nil && !slices.Contains(filter.Branches, cmp.Or(r.branch, "main"))) {
		return ""
	}
	steps := workflow.Jobs.Gate.Steps
	choice := choiceByEvent.FindStringSubmatch(steps[len(steps)-1].With.Command)
	if choice == nil {
		r.t.Fatal("cannot evaluate the command of the example")
	}
	if choice[1] == event {
		return choice[2]
	}
	return choice[3]
}

// gitLabCommand returns SPILLWAY_JOB by the first rule that matches, or "" if none does.
func (r *runner) gitLabCommand() string {
	job := readWorkflow[gitLabWorkflow](r.t, "gate-workflow-gitlab.yml").Gate
	source := "merge_request_event"
	if r.branch != "" {
		source = "push"
	}
	values := strings.NewReplacer("$CI_PIPELINE_SOURCE", source, "$CI_COMMIT_BRANCH", r.branch, "$CI_DEFAULT_BRANCH", "main", `"`, "")
	isFalse := func(term string) bool {
		left, right, _ := strings.Cut(values.Replace(term), " == ")
		return left != right
	}
	for _, rule := range job.Rules {
		if !slices.ContainsFunc(strings.Split(rule.If, " && "), isFalse) {
			return cmp.Or(rule.Variables["SPILLWAY_JOB"], job.Variables["SPILLWAY_JOB"])
		}
	}
	return ""
}

// A gate of this merge would fail, whatever became of its trailer.
func TestWorkflows_doNotGateASquashMerge(t *testing.T) {
	t.Parallel()
	for service, run := range workflows {
		r := failingBase(t)
		r.push("main", r.origin.Git(t, "rev-parse", "main"))
		r.origin.Commit(t, "Change (#7)\n\n* change\n\nSpillway-Accept: needed\n\n* more", map[string]string{"code": "new"})
		run(r)
		if _, err := os.Stat(r.summary); !r.started || r.code != 0 || err == nil {
			t.Errorf("%s: started %v, exit %d, summary %v; want a job that passes without a verdict. Log:\n%s", service, r.started, r.code, err, r.log)
		}
	}
}

func TestWorkflows_ignoreAPushToAnotherBranch(t *testing.T) {
	t.Parallel()
	for service, run := range workflows {
		r := failingBase(t)
		r.push("change", noCommit)
		if run(r); r.started {
			t.Errorf("%s: the push started a job, and so does its pull request", service)
		}
	}
}

// One pair allows no pass, so each gate exits with 5.
func TestWorkflows_keepTheHistoryInABranch(t *testing.T) {
	t.Parallel()
	const profile = "name: service\nload: {rate: 100, warmup: 0s, duration: 2s}\nexpect: {busy_machine: true}\n"
	for service, run := range workflows {
		first := newRunner(t, map[string]string{"load/spillway.yaml": profile}, nil)
		for push := range 2 {
			r := &runner{t: t, origin: first.origin, workspace: t.TempDir(), temp: t.TempDir(), command: "history"}
			r.env = append(os.Environ(), "SPILLWAY_PAIRS=1")
			r.spillway = cmp.Or(os.Getenv("SPILLWAY_TEST_EXECUTABLE"), must.Get(filepath.Abs("../bin/spillway"))(t))
			r.push("main", r.origin.Git(t, "rev-parse", "main"))
			r.origin.Commit(t, "merged", nil)
			if run(r); r.code != 0 || r.origin.Git(t, "branch", "--list", "spillway-history") == "" {
				t.Fatalf("%s: exit %d; log:\n%s", service, r.code, r.log)
			}

			files := strings.Fields(r.origin.Git(t, "ls-tree", "--name-only", "spillway-history"))
			rows := strings.Split(r.origin.Git(t, "show", "spillway-history:"+files[0]), "\n")
			commits := r.origin.Git(t, "rev-parse", "main") + ",invalid," + r.before
			if len(files) != 2 || len(rows) != push+2 || !strings.Contains(rows[push+1], commits) {
				t.Errorf("%s: files %q, rows %q; want a last row with %s", service, files, rows, commits)
			}
		}
	}
}
