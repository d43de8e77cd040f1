package process

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

func TestInContainer_addsOptions(t *testing.T) {
	t.Parallel()
	label := regexp.MustCompile(`--label spillway=\w+`)
	for command, want := range map[string]string{
		"/none/docker run --rm shop run":            "/none/docker run LABEL --network host --env URL --rm shop run",
		"/none/podman container run --net=own shop": "/none/podman container run LABEL --env URL --net=own shop",
		"/none/docker compose run shop":             "/none/docker compose run shop",
		"go run .":                                  "go run .",
	} {
		c, p, err := inContainer(child.Program{Args: strings.Fields(command)}, []string{"URL"})
		if got := label.ReplaceAllString(strings.Join(p.Args, " "), "LABEL"); got != want || err != nil || (c != nil) != (want != command) {
			t.Errorf("%s: %s, %v; want %s", command, got, err, want)
		}
		if c != nil {
			c.remove()
		}
	}
}

func TestService_signalsReachContainer(t *testing.T) {
	t.Parallel()
	image := os.Getenv("SPILLWAY_TEST_IMAGE")
	if image == "" {
		t.Skip("set SPILLWAY_TEST_IMAGE to an image with a shell, for which docker works; see tools/podman/run.sh")
	}
	cfg, name := program(t, ""), "spillway-"+t.Name()
	cfg.Command = []string{"docker", "run", "--name", name, image, "sh", "-c", `trap 'echo bye; exit 0' TERM; sleep 1000 & echo $GREETING; wait`}
	cfg.Env, cfg.Variables = append(cfg.Env, "GREETING=ready"), []string{"GREETING"}
	status := func() string {
		return string(must.Get(exec.Command("docker", "ps", "--all", "--filter", "name="+name, "--format", "{{.Status}}").Output())(t))
	}
	s := begin(t, cfg)
	if !s.Select("").Kill(t.Context(), func() bool { return strings.Contains(status(), "Paused") }) {
		t.Fatalf("not killed while paused: %s", status())
	}
	eventually(t, "a new container with the same name", func() bool { return countInLog(cfg.Dir, "ready") == 2 })
	s.Stop()
	must.Do(t, s.Run(t.Context()))
	if n := countInLog(cfg.Dir, "bye"); n != 1 || status() != "" || len(s.Exits()) > 0 {
		t.Errorf("%d shutdowns, exits %v, and the container is %q; want one, and none left", n, s.Exits(), status())
	}
}
