//go:build all

package docs_test

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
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
