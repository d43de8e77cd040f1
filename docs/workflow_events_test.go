package docs_test

import (
	"os"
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
