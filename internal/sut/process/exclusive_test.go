package process

import (
	"strings"
	"testing"

	"spillway/internal/profile"
)

func TestExclusive(t *testing.T) {
	t.Parallel()
	runs := func(command string) func(*profile.Profile) {
		return func(p *profile.Profile) { p.Service.Also = map[string][]string{"x": strings.Fields(command)} }
	}
	for _, row := range []struct {
		change func(*profile.Profile)
		want   string
	}{
		{func(p *profile.Profile) { p.Service.Command, p.Topology.Isolation = nil, "predeclared" }, "already running"},
		{func(p *profile.Profile) { p.Service.StandardPorts = true }, "service.standard_ports"},
		{func(p *profile.Profile) { p.Service.Files = map[string]string{"a": "b"} }, "service.files"},
		{func(p *profile.Profile) { p.Service.Ready = "http://127.0.0.1:8080/up" }, "service.ready"},
		{func(p *profile.Profile) { p.Service.Done.Command = []string{"list"} }, "service.done.command"},
		{func(p *profile.Profile) { p.Request.URL = "http://127.0.0.1:8080/" }, "request.url"},
		{func(p *profile.Profile) { p.Request.URL = "http://127.0.0.1:{{port}}/" }, ""},
		{func(p *profile.Profile) { p.Setup.Command = strings.Fields("docker run --name=m image") }, "setup.command gives its container a fixed name"},
		{runs("podman run -p 80:80 image"), "service.also.x publishes a fixed port"},
		{runs("docker run --network n -p {{port}}:80 image --name n"), ""},
		{runs("docker --context c compose up"), "Compose"},
		{runs("worker compose --name n"), ""},
	} {
		p := &profile.Profile{Service: profile.UserService{Queue: "q", Command: []string{"s"}, Ready: profile.ReadyConsumers}}
		row.change(p)
		if got := Exclusive(p); !strings.Contains(got, row.want) || (got == "") != (row.want == "") {
			t.Errorf("got %q, want %q", got, row.want)
		}
	}
}
