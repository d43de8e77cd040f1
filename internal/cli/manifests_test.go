package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/spf13/pflag"

	"spillway/internal/run/instances"
	"spillway/internal/testutil/must"
)

// The commands and variables in deploy/kubernetes must match existing flags.
func TestManifests_useExistingFlags(t *testing.T) {
	t.Parallel()
	const dir = "../../deploy/kubernetes"
	root := (&app{getenv: func(string) string { return "" }}).newRoot()
	known := []string{tokenVariable, "SPILLWAY_PROFILE"} // the latter appears in the lead's arguments
	for _, command := range root.Commands() {
		if slices.Contains([]string{"run", "join"}, command.Name()) {
			command.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, variableOf(f)) })
		}
	}
	for name, want := range map[string]string{"lead.yaml": "run", "load.yaml": "join", "work.yaml": "join"} {
		var job struct {
			Spec struct {
				Template struct {
					Spec struct {
						Containers []struct{ Args []string }
					}
				}
			}
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = yaml.Unmarshal(text, &job)
		}
		if err != nil || len(job.Spec.Template.Spec.Containers) != 1 {
			t.Fatalf("%s: %v in %+v", name, err, job)
		}
		command, args, err := root.Find(job.Spec.Template.Spec.Containers[0].Args)
		if err == nil {
			err = command.ParseFlags(args)
		}
		if err == nil {
			err = command.ValidateArgs(command.Flags().Args())
		}
		if err != nil || command.Name() != want {
			t.Errorf("%s calls %q with %q: %v", name, command.Name(), args, err)
		}
	}
	example, err := os.ReadFile(filepath.Join(dir, "access.env.example"))
	token := regexp.MustCompile(tokenVariable + `=(.*)`).FindStringSubmatch(string(example))
	if err != nil || len(token) != 2 || instances.CheckToken(token[1]) == nil {
		t.Errorf("%v: the example's token %q has to be refused, since everybody knows it", err, token)
	}
	for _, name := range []string{"kustomization.yaml", "access.env.example"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		found := regexp.MustCompile(`SPILLWAY_[A-Z_]+`).FindAllString(string(text), -1)
		if err != nil || len(found) < 3 {
			t.Fatalf("%s: %v, and the variables %v", name, err, found)
		}
		for _, variable := range found {
			if !slices.Contains(known, variable) {
				t.Errorf("%s sets %s, which nobody reads; known are %s", name, variable, strings.Join(known, " "))
			}
		}
	}
}

// The Service and the NetworkPolicy must open the ports on which the lead listens for instances and
// for Prometheus.
func TestManifests_openLeadPorts(t *testing.T) {
	t.Parallel()
	ports := func(file, pattern string) (found []string) {
		text := must.Get(os.ReadFile(filepath.Join("../../deploy/kubernetes", file)))(t)
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			found = append(found, match[1])
		}
		return found
	}
	want := ports("lead.yaml", `--(?:listen|metrics-addr), ":(\d+)"`)
	if len(want) != 2 {
		t.Fatalf("the lead listens on %q, want a port for instances and one for metrics", want)
	}
	for _, file := range []string{"service.yaml", "network.yaml"} {
		if got := ports(file, `\bport: (\d+)`); !slices.Equal(got, want) {
			t.Errorf("%s has the ports %q, and the lead %q", file, got, want)
		}
	}
	if got := ports("lead.yaml", `containerPort: (\d+)`); !slices.Equal(got, want[1:]) {
		t.Errorf("the port named metrics is %q, want %q", got, want[1:])
	}
}
