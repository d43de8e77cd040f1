//go:build all

package process

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

func TestService_signalsReachContainer(t *testing.T) {
	programtest.Study(t, "compose")
	t.Parallel()
	image := os.Getenv("SPILLWAY_TEST_IMAGE")
	if image == "" {
		t.Fatal("set SPILLWAY_TEST_IMAGE to an image with a shell, for which docker works; see tools/podman/run.sh")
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
