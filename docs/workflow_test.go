//go:build all

package docs_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/goccy/go-yaml"

	"spillway/internal/result/upload"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

// runner emulates the runner of a CI service for one job, by default the gate of a pull request.
type runner struct {
	t               *testing.T
	origin          gittest.Repository // at the merge commit of the pull request
	spillway        string             // the cached binary; "" for an empty cache
	workspace, temp string
	env             []string
	command         string // "" for that of the example
	before          string // the commit before a push; "" for a pull request
	branch          string // of a push
	matrix          string // the job's values as JSON; "" for none

	code      int // of the first step that failed
	log       string
	summary   string // path
	junit     string // path
	artifacts string // directory of the runs that are kept
	artifact  string // its name
	excluded  string // pattern of the files in it that are not
	started   bool   // the event has started a job
	saved     bool   // the Action has saved its cache
}

// workflows run the examples, by CI service.
var workflows = map[string]func(*runner){"GitHub": (*runner).gitHub, "GitLab": (*runner).gitLab}

// newRunner returns a runner for a pull request of two commits, the first of which has the change.
func newRunner(t *testing.T, base, change map[string]string) *runner {
	t.Helper()
	r := &runner{t: t, origin: gittest.New(t, t.TempDir(), base), workspace: t.TempDir(), temp: t.TempDir()}
	r.origin.Git(t, "switch", "--quiet", "--create", "change")
	r.origin.Commit(t, "change", change)
	r.origin.Commit(t, "more", nil)
	r.origin.Git(t, "switch", "--quiet", "--detach", "main")
	r.origin.Git(t, "merge", "--quiet", "--no-ff", "--message", "merge", "change")
	r.env = []string{"CI=true", "HOME=" + r.temp, "TMPDIR=" + r.temp, "PATH=" + os.Getenv("PATH")}
	return r
}

// noCommit is the commit before the first push of a branch.
const noCommit = "0000000000000000000000000000000000000000"

// push makes the job that of a push to a branch.
func (r *runner) push(branch, before string) {
	r.origin.Git(r.t, "switch", "--quiet", branch)
	r.before = before
	r.branch = branch
}

// bash runs a step.
func (r *runner) bash(script string, env ...string) {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = r.workspace, slices.Concat(env, r.env)
	output, err := cmd.CombinedOutput()
	r.log += string(output)
	if failed, exited := errors.AsType[*exec.ExitError](err); exited {
		r.code = cmp.Or(r.code, failed.ExitCode())
	} else {
		must.Do(r.t, err)
	}
}

// restore puts the cached binary into dir, and reports whether there is one.
func (r *runner) restore(dir string) bool {
	if r.spillway != "" {
		must.Do(r.t, errors.Join(os.MkdirAll(dir, 0o755), os.Symlink(r.spillway, filepath.Join(dir, "spillway"))))
	}
	return r.spillway != ""
}

var expression = regexp.MustCompile(`\$\{\{ (.*?) \}\}`)

// gitHub runs the steps of action.yml in a shallow clone, which actions/checkout makes by default.
func (r *runner) gitHub() {
	var action struct {
		Runs struct {
			Steps []struct {
				ID, If, Uses, Run string
				Env, With         map[string]string
			}
		}
	}
	must.Do(r.t, yaml.Unmarshal(must.Get(os.ReadFile("../action.yml"))(r.t), &action))
	command := cmp.Or(r.command, r.gitHubCommand())
	if r.started = command != ""; !r.started {
		return
	}
	r.origin.Git(r.t, "clone", "--quiet", "--depth=1", "file://"+string(r.origin), r.workspace)
	outputs := filepath.Join(r.temp, "outputs")
	must.Do(r.t, os.WriteFile(outputs, nil, 0o600))
	r.summary = filepath.Join(r.temp, "summary")
	r.env = append(r.env, "GITHUB_ACTION_PATH="+must.Get(filepath.Abs(".."))(r.t), "GITHUB_OUTPUT="+outputs, "GITHUB_STEP_SUMMARY="+r.summary,
		"GITHUB_SERVER_URL=https://github.invalid", "GITHUB_REPOSITORY=user/service", "RUNNER_TEMP="+r.temp)
	values := map[string]string{
		"inputs.profile": "load/spillway.yaml", "inputs.working-directory": ".", "inputs.base": cmp.Or(r.before, "main"), "inputs.token": "token",
		"inputs.command": command, "github.event.repository.default_branch": "main", "toJSON(matrix)": cmp.Or(r.matrix, "null"),
	}
	if r.before == "" {
		values["github.event.pull_request.number"] = "7"
		values["github.event.pull_request.head.sha"] = "c0ffee"
	}
	expand := func(text string) string {
		return expression.ReplaceAllStringFunc(text, func(e string) string { return values[expression.FindStringSubmatch(e)[1]] })
	}
	for _, step := range action.Runs.Steps {
		switch {
		case strings.Contains(step.Run, "${{"):
			r.t.Errorf("an expression is run as code in\n%s", step.Run)
		case !r.meets(step.If, values):
		case strings.HasPrefix(step.Uses, "actions/cache/restore@"):
			values["steps.cache.outputs.cache-hit"] = strconv.FormatBool(r.restore(filepath.Join(r.temp, "spillway-bin")))
		case strings.HasPrefix(step.Uses, "actions/cache/save@"):
			r.saved = true
		case strings.HasPrefix(step.Uses, "actions/upload-artifact@"):
			r.artifacts, r.excluded, _ = strings.Cut(strings.TrimSpace(expand(step.With["path"])), "\n!")
			r.artifact = expand(step.With["name"])
			r.junit = filepath.Join(r.artifacts, values["inputs.command"]+".xml")
		case step.Uses == "":
			var env []string
			for name, value := range step.Env {
				env = append(env, name+"="+expand(value))
			}
			r.bash(step.Run, env...)
			values["steps."+step.ID+".outcome"] = map[bool]string{true: "success", false: "failure"}[r.code == 0]
			for line := range strings.Lines(string(must.Get(os.ReadFile(outputs))(r.t))) {
				name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
				values["steps."+step.ID+".outputs."+name] = value
			}
		}
	}
}

// meets evaluates the condition of a step, whose terms are joined by &&.
func (r *runner) meets(condition string, values map[string]string) bool {
	met := r.code == 0 || strings.Contains(condition, "!cancelled()")
	for term := range strings.SplitSeq(expression.ReplaceAllString(condition, "$1"), " && ") {
		switch words := strings.Fields(term); {
		case len(words) == 3:
			value := values[words[0]]
			if strings.HasSuffix(words[0], ".outcome") {
				value = cmp.Or(value, "skipped")
			}
			met = met && (value == strings.Trim(words[2], "'")) == (words[1] == "==")
		case len(words) == 1 && term != "!cancelled()":
			met = met && values[term] != ""
		}
	}
	return met
}

// gitLab runs the job of the example, whose commands are one script.
func (r *runner) gitLab() {
	var file struct {
		Gate struct {
			Variables map[string]string
			Script    []string
			Artifacts struct {
				Paths, Exclude []string
				Reports        struct{ JUnit string }
			}
		}
	}
	must.Do(r.t, yaml.Unmarshal(must.Get(os.ReadFile("gate-workflow-gitlab.yml"))(r.t), &file))
	job := file.Gate
	command := cmp.Or(r.command, r.gitLabCommand())
	if r.started = command != ""; !r.started {
		return
	}
	r.env = append(r.env, "CI_REPOSITORY_URL=file://"+string(r.origin))
	r.origin.Git(r.t, "clone", "--quiet", "--single-branch", "file://"+string(r.origin), r.workspace)
	r.summary, r.artifacts = filepath.Join(r.workspace, job.Artifacts.Paths[0]), filepath.Join(r.workspace, job.Artifacts.Paths[1])
	r.excluded = filepath.Join(r.workspace, job.Artifacts.Exclude[0])
	r.junit = filepath.Join(r.workspace, job.Artifacts.Reports.JUnit)
	env := []string{"CI_PROJECT_DIR=" + r.workspace, "CI_DEFAULT_BRANCH=main", "CI_COMMIT_BEFORE_SHA=" + cmp.Or(r.before, noCommit)}
	if r.before == "" {
		env = append(env, "CI_MERGE_REQUEST_DIFF_BASE_SHA="+r.origin.Git(r.t, "rev-parse", "main"))
	}
	job.Variables["SPILLWAY_JOB"] = command
	for name, value := range job.Variables {
		env = append(env, name+"="+strings.ReplaceAll(value, "$CI_PROJECT_DIR", r.workspace))
	}
	if !r.restore(filepath.Join(r.workspace, ".cache", "bin")) {
		ours := gittest.Repository(must.Get(filepath.Abs(".."))(r.t))
		env = append(env, "SPILLWAY_REPOSITORY=file://"+string(ours), "SPILLWAY_COMMIT="+ours.Git(r.t, "rev-parse", "HEAD"))
	}
	r.bash(strings.Join(job.Script, "\n"), env...)
}

// serveComments emulates GitHub's API for the comments of pull request 7, which has some already, on the page after
// a hundred others. It returns a function that lists the requests to write one.
func (r *runner) serveComments(existing string, status int) func() string {
	var mu sync.Mutex
	var writes string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.Method == http.MethodGet {
			const other = `{"id": 1, "user": {"type": "User"}, "body": "ok"}`
			pages := map[string]string{"1": "[" + strings.Repeat(other+",", 99) + other + "]", "2": existing}
			_, _ = io.WriteString(w, pages[cmp.Or(request.URL.Query().Get("page"), "1")])
			return
		}
		var comment struct{ Body string }
		_ = json.NewDecoder(request.Body).Decode(&comment) // the test shows an empty body
		mu.Lock()
		defer mu.Unlock()
		writes += fmt.Sprintln(request.Method, request.URL.Path, request.Header.Get("Authorization"), comment.Body)
		w.WriteHeader(status)
	}))
	r.t.Cleanup(server.Close)
	r.env = append(r.env, "GITHUB_API_URL="+server.URL)
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return writes
	}
}

// failingBase returns a runner whose gate ends before it needs servers: only the change can be built.
func failingBase(t *testing.T) *runner {
	t.Helper()
	r := newRunner(t, map[string]string{
		"code": "old", "load/m.json": "{}",
		"load/spillway.yaml": "name: service\nload: {rate: 100, duration: 1s}\nmessage: {routing_key: q, body: m.json}\n" +
			`service: {queue: q, command: [sh], env: {DB: "{{postgres}}"}, build: [sh, -c, "echo code is $(cat code); grep -q new code"]}`,
	}, map[string]string{"code": "new"})
	r.spillway = cmp.Or(os.Getenv("SPILLWAY_TEST_EXECUTABLE"), must.Get(filepath.Abs("../bin/spillway"))(t))
	return r
}

func TestWorkflows_buildTheTargetBranch(t *testing.T) {
	t.Parallel()
	for service, run := range workflows {
		r := failingBase(t)
		r.serveComments("[]", http.StatusCreated)
		if run(r); r.code != 6 || !strings.Contains(r.log, "code is old") {
			t.Errorf("%s: exit %d, want 6 and the output of the base's build in\n%s", service, r.code, r.log)
		}
	}
}

// The log has the code of the side whose build fails.
func TestWorkflows_findTheBaseOfAPush(t *testing.T) {
	t.Parallel()
	for service, run := range workflows {
		for name, row := range map[string]struct{ branch, before, code string }{
			"first push of a branch":           {"change", "", "old"},
			"first push of the default branch": {"main", "", "old"},
			"later push":                       {"change", "change~", "older"},
		} {
			r := failingBase(t)
			r.origin.Git(t, "switch", "--quiet", "change")
			r.origin.Commit(t, "break", map[string]string{"code": "older"})
			r.origin.Commit(t, "mend", map[string]string{"code": "new"})
			r.push(row.branch, noCommit)
			r.command = "gate"
			if row.before != "" {
				r.before = r.origin.Git(t, "rev-parse", row.before)
			}
			if run(r); r.code != 6 || !regexp.MustCompile(`code is `+row.code+`\b`).MatchString(r.log) {
				t.Errorf("%s, %s: exit %d, want 6 and the build of %q in\n%s", service, name, r.code, row.code, r.log)
			}
		}
	}
}

// The drill is skipped, so it needs no servers.
func TestWorkflows_runDrillsAlone(t *testing.T) {
	t.Parallel()
	const want = "**INVALID** service&#58; 1 of 1 drill skipped"
	for service, run := range workflows {
		r := failingBase(t)
		r.command, r.env = "drill", append(r.env, "SPILLWAY_ONLY=reordering")
		comments := r.serveComments("[]", http.StatusCreated)
		run(r)
		if summary, _ := os.ReadFile(r.summary); r.code != 5 || !strings.HasPrefix(string(summary), want) {
			t.Fatalf("%s: exit %d, want 5 and %q in the summary %q; log:\n%s", service, r.code, want, summary, r.log)
		}
		if junit := string(must.Get(os.ReadFile(r.junit))(t)); !strings.Contains(junit, `<testcase name="reordering"`) {
			t.Errorf("%s: the JUnit file lacks the drill:\n%s", service, junit)
		}
		must.Get(os.Stat(filepath.Join(r.artifacts, "drills.html")))(t)
		if private := filepath.Join(r.artifacts, "**", upload.DirPrivate, "**"); strings.TrimSuffix(r.excluded, "/*") != private {
			t.Errorf("%s: the artifact excludes %q, want %s", service, r.excluded, private)
		}
		if service != "GitHub" {
			continue
		}
		if !strings.Contains(comments(), "<!-- spillway-drill-load-spillway.yaml -->\n"+want) {
			t.Errorf("requests %q, want the summary in a comment apart from the gate's", comments())
		}
		if gittest.Repository(r.workspace).Git(t, "rev-parse", "--is-shallow-repository") != "true" {
			t.Error("the history was fetched")
		}
	}
}

// The plan is refused before its first run, so it needs no servers.
func TestAction_checksTheScenarios(t *testing.T) {
	t.Parallel()
	r := failingBase(t)
	r.command, r.env = "check", append(r.env, "SPILLWAY_SCENARIO=surge")
	r.serveComments("[]", http.StatusCreated)
	if r.gitHub(); r.code != 2 || !strings.Contains(r.log, `--scenario "surge": the profile has no section plan`) {
		t.Errorf("exit %d, log:\n%s", r.code, r.log)
	}
}

func TestAction_rejectsUnknownCommand(t *testing.T) {
	t.Parallel()
	r := failingBase(t)
	r.command = "sweep"
	if r.gitHub(); r.code != 2 || r.log != "::error::The input command must be gate, check, drill, history or setup.\n" {
		t.Errorf("exit %d, log:\n%s", r.code, r.log)
	}
}

func TestAction_comments(t *testing.T) {
	t.Parallel()
	const marker = "<!-- spillway-load-spillway.yaml -->"
	for _, c := range []struct {
		author, want string
		status       int
	}{
		{"User", "POST /repos/user/service/issues/7/comments", http.StatusForbidden},
		{"Bot", "PATCH /repos/user/service/issues/comments/5", http.StatusOK},
	} {
		r := failingBase(t)
		writes := r.serveComments(fmt.Sprintf(`[{"id": 5, "user": {"type": %q}, "body": %q}]`, c.author, marker), c.status)
		r.gitHub()
		if !strings.HasPrefix(writes(), c.want+" Bearer token "+marker+"\n**NO VERDICT**") || !strings.Contains(writes(), "\n\nFor commit c0ffee.") ||
			strings.Contains(r.log, "::notice::") != (c.status == http.StatusForbidden) {
			t.Errorf("requests %q, want %s; log:\n%s", writes(), c.want, r.log)
		}
	}
}

func TestAction_keepsTheJobsOfAMatrixApart(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, java := range []string{"21", "25"} {
		r := failingBase(t)
		r.matrix = "{\n  \"java\": " + java + "\n}"
		writes := r.serveComments(`[{"id": 5, "user": {"type": "Bot"}, "body": "<!-- spillway-load-spillway.yaml -->"}]`, http.StatusCreated)
		r.gitHub()
		names[r.artifact] = true
		isOwnComment := strings.HasPrefix(writes(), "POST /repos/user/service/issues/7/comments Bearer token <!-- "+r.artifact+" -->")
		if !isOwnComment || !strings.Contains(writes(), "For commit c0ffee and the matrix `{\"java\":"+java+"}`.") {
			t.Errorf("requests %q for the artifact %s; log:\n%s", writes(), r.artifact, r.log)
		}
	}
	if len(names) != 2 {
		t.Errorf("the artifacts are %v", names)
	}
}
