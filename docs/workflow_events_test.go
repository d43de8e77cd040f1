package docs_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/testutil/must"
)

// This file tests which events start a job of the examples, and what that job does.

type gitHubWorkflow struct {
	On          map[string]struct{ Branches []string }
	Concurrency struct {
		Group  string
		Cancel string `yaml:"cancel-in-progress"`
	}
	Jobs struct {
		Gate struct {
			Timeout int `yaml:"timeout-minutes"`
			Env     map[string]string
			Steps   []struct{ With struct{ Command string } }
		}
	}
}

type gitLabWorkflow struct {
	Workflow struct {
		AutoCancel map[string]string `yaml:"auto_cancel"`
	}
	Gate struct {
		Timeout       string
		Interruptible bool
		Variables     map[string]string
		Rules         []struct {
			If        string
			Variables map[string]string
		}
	}
}

func readWorkflow[T any](t *testing.T, path string) (workflow T) {
	t.Helper()
	must.Do(t, yaml.Unmarshal(must.Get(os.ReadFile(path))(t), &workflow))
	return workflow
}

var choiceByEvent = regexp.MustCompile(`^\$\{\{ github\.event_name == '(\w+)' && '(\w+)' \|\| '(\w+)' \}\}$`)

// gitHubCommand returns the command that the example gives the Action, or "" if it ignores the event.
func (r *runner) gitHubCommand() string {
	workflow := readWorkflow[gitHubWorkflow](r.t, "gate-workflow.yml")
	event := "pull_request"
	if r.branch != "" {
		event = "push"
	}
	filter, listens := workflow.On[event]
	if !listens || filter.Branches != nil && !slices.Contains(filter.Branches, cmp.Or(r.branch, "main")) {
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

func TestWorkflows_endLongAndSupersededJobs(t *testing.T) {
	t.Parallel()
	gitHub := readWorkflow[gitHubWorkflow](t, "gate-workflow.yml")
	if c := gitHub.Concurrency; gitHub.Jobs.Gate.Timeout != 45 || !strings.Contains(c.Group, "${{ github.ref }}") || c.Cancel != "${{ github.event_name == 'pull_request' }}" {
		t.Errorf("GitHub: timeout %d, concurrency %+v", gitHub.Jobs.Gate.Timeout, c)
	}
	gitLab := readWorkflow[gitLabWorkflow](t, "gate-workflow-gitlab.yml")
	if gitLab.Gate.Timeout != "45m" || !gitLab.Gate.Interruptible || gitLab.Workflow.AutoCancel["on_new_commit"] != "interruptible" {
		t.Errorf("GitLab: %+v", gitLab)
	}
}

func TestWorkflows_passAnUndecidedTime(t *testing.T) {
	t.Parallel()
	gitHub := readWorkflow[gitHubWorkflow](t, "gate-workflow.yml").Jobs.Gate.Env
	gitLab := readWorkflow[gitLabWorkflow](t, "gate-workflow-gitlab.yml").Gate.Variables
	if gitHub["SPILLWAY_UNDECIDED"] != "pass" || gitLab["SPILLWAY_UNDECIDED"] != "pass" {
		t.Errorf("GitHub: %v, GitLab: %v", gitHub, gitLab)
	}
}

// TestAWorkflowFillsTheCacheAlone runs the job of the default branch with an empty cache.
func TestAWorkflowFillsTheCacheAlone(t *testing.T) { //nolint:paralleltest // it would disturb the test that measures
	if os.Getenv("NIGHTLY") == "" {
		t.Skip("it builds spillway twice, so it has a target of its own: make workflows-nightly")
	}
	for service, run := range workflows {
		r := newRunner(t, serviceProfile("40ms"), nil)
		r.env = append(r.env, ourCaches(t)...)
		r.env = append(r.env, "SPILLWAY_STACK_ROOT="+os.Getenv("SPILLWAY_STACK_ROOT"))
		r.push("main", noCommit)
		run(r)
		binary := filepath.Join(r.workspace, ".cache", "bin", "spillway")
		if service == "GitHub" {
			binary = filepath.Join(r.temp, "spillway-bin", "spillway")
		}
		if _, err := os.Stat(binary); r.code != 0 || err != nil || service == "GitHub" && !r.saved {
			t.Errorf("%s: exit %d, binary %v, saved %v; log:\n%s", service, r.code, err, r.saved, r.log)
		}
	}
}
