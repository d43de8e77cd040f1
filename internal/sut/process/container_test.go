package process

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

func TestInContainer_addsOptions(t *testing.T) {
	t.Parallel()
	label := regexp.MustCompile(`--label spillway=\w+`)
	for command, want := range map[string]string{
		"/none/docker run --rm shop run":               "/none/docker run LABEL --network host --env URL --rm shop run",
		"/none/podman container run --net=own shop":    "/none/podman container run LABEL --env URL --net=own shop",
		"/none/docker compose run shop":                "/none/docker compose run shop",
		"/none/docker --context run run shop":          "/none/docker --context run run LABEL --network host --env URL shop",
		"/none/podman -r container run shop":           "/none/podman -r container run LABEL --network host --env URL shop",
		"/none/docker run --rm shop --network test":    "/none/docker run LABEL --network host --env URL --rm shop --network test",
		"/none/docker run -it -eA=1 shop --net test":   "/none/docker run LABEL --network host --env URL -it -eA=1 shop --net test",
		"/none/docker run -ie A --name a --net b shop": "/none/docker run LABEL --env URL -ie A --name a --net b shop",
		"/none/docker run --new-switch --net b shop":   "/none/docker run LABEL --env URL --new-switch --net b shop",
		"/none/docker exec shop run":                   "/none/docker exec shop run",
		"/none/docker --context":                       "/none/docker --context",
		"go run .":                                     "go run .",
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

func TestContainer_repeatsGlobalOptions(t *testing.T) {
	t.Parallel()
	client := filepath.Join(t.TempDir(), "docker")
	must.Do(t, os.Symlink("/bin/sh", client)) // its option -c takes a value, like Docker's
	log := filepath.Join(t.TempDir(), "log")
	c, _, err := inContainer(child.Program{Args: []string{client, "-c", `echo "$0" >>` + log + "; echo id", "run", "shop"}}, nil)
	must.Do(t, err)
	must.Do(t, c.signal("TERM"))
	c.remove()
	if got, want := strings.Fields(string(must.Get(os.ReadFile(log))(t))), strings.Fields("ps kill ps kill unpause rm"); !slices.Equal(got, want) {
		t.Errorf("the client got %q, want %q", got, want)
	}
}

func TestWithEngine_passesClientSettings(t *testing.T) {
	t.Setenv("DOCKER_API_VERSION", "1.43")
	for program, want := range map[string]bool{"docker": true, "java": false} {
		if env := withEngine(child.Program{Args: []string{program}}).Env; slices.Contains(env, "DOCKER_API_VERSION=1.43") != want {
			t.Errorf("%s gets %q", program, env)
		}
	}
}

func TestWarnings_publishedPorts(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]int{
		"docker run -p 8080:80 shop": 1, "podman run -ip8080:80 shop": 1, "docker run -P shop": 1, "docker run --publish=80 shop": 1,
		"docker run -p 8080:80 --network own shop": 0, "docker run --rm shop -p 80": 0, "docker run -eport shop": 0, "docker run - shop": 0, "": 0,
	} {
		if got := Warnings(&profile.UserService{Also: map[string][]string{"api": strings.Fields(command)}}); len(got) != want {
			t.Errorf("%s: %q, want %d", command, got, want)
		}
	}
}
