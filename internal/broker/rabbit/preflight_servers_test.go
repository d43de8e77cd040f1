//go:build servers

package rabbit_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

var (
	ownVhost = rabbit.Options{Isolation: topology.IsolationVhost, Declare: topology.DeclarePolicy, Management: topology.ManagementFull}
	readOnly = rabbit.Options{Isolation: topology.IsolationPrefix, Declare: topology.DeclareArguments, Management: topology.ManagementRead}
)

func openIn(t *testing.T, b *rabbittest.Broker, m rabbit.ManagementConfig, o rabbit.Options) *rabbit.Broker {
	t.Helper()
	config := rabbittest.Config(t)
	config.Vhost = b.Driver.Vhost()
	opened := must.Get(rabbit.Open(config, m, o))(t)
	t.Cleanup(opened.Close)
	return opened
}

// checkRemedy checks that a run and the doctor give one remedy, or that both find nothing missing if it is "".
func checkRemedy(t *testing.T, opened *rabbit.Broker, want string) {
	t.Helper()
	doctors := ""
	for _, c := range opened.Check(rabbittest.Context(t)) {
		if !c.OK && !c.Optional {
			doctors += c.Fix
		}
	}
	_, err := opened.Preflight(rabbittest.Context(t))
	isSame := (err == nil && doctors == "") || (doctors != "" && strings.HasSuffix(fmt.Sprint(err), doctors))
	if !isSame || (err == nil) != (want == "") || !strings.Contains(doctors, want) {
		t.Errorf("the run says %v, and the doctor %q; want %q", err, doctors, want)
	}
}

func TestPreflight_namesTheFlagForTheUsersTag(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	m := rabbittest.ManagementConfig(t)
	m.Username, m.Password = strings.ReplaceAll(b.Driver.Vhost(), "spillway", "user"), "pw"
	t.Cleanup(func() { must.Do(t, b.Management.DeleteUser(context.WithoutCancel(t.Context()), m.Username)) })
	for _, row := range []struct {
		tag     string
		options rabbit.Options
		want    string
	}{
		{"policymaker", ownVhost, "--set topology.isolation=prefix"},
		{"policymaker", shared, ""},
		{"management", ownVhost, "--set topology.management=read"},
		{"management", readOnly, ""},
		{"", shared, "--set topology.management=none"},
	} {
		all := rabbit.Permissions{Configure: ".*", Write: ".*", Read: ".*"}
		must.Do(t, b.Management.AddUser(rabbittest.Context(t), m.Username, m.Password, row.tag, b.Driver.Vhost(), all))
		checkRemedy(t, openIn(t, b, m, row.options), row.want)
	}
}

func TestPreflight_goesOnWithoutTheAPI(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(silent.Close)
	wrongLogin := rabbittest.ManagementConfig(t)
	wrongLogin.Password = "wrong"
	for name, row := range map[string]struct {
		config rabbit.ManagementConfig
		want   error
	}{
		"absent":  {rabbit.ManagementConfig{URL: "http://" + porttest.Closed(t)}, broker.ErrUnreachable},
		"slow":    {rabbit.ManagementConfig{URL: silent.URL, Timeout: time.Millisecond}, broker.ErrUnreachable},
		"refused": {wrongLogin, broker.ErrLoginRefused},
	} {
		checkRemedy(t, openIn(t, b, row.config, ownVhost), "--set topology.management=none")

		opened := openIn(t, b, row.config, readOnly)
		if withoutAPI, err := opened.Preflight(rabbittest.Context(t)); err != nil || !errors.Is(withoutAPI, row.want) {
			t.Fatalf("%s: %v, and without the API for %v", name, err, withoutAPI)
		}
		site := must.Get(opened.Provision(rabbittest.Context(t), "", &topology.Plan{}))(t)
		if got := len(site.NotAudited()); got != 3 {
			t.Errorf("%s: %d things are not audited, want 3", name, got)
		}
		site.Close()
	}
}

func TestPreflight_messageSize(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	const defaultLimit = 16 << 20 // since RabbitMQ 4.0
	for size, want := range map[int]string{1 << 20: "", defaultLimit + 1: "lower load.size"} {
		o := shared
		o.LargestBody, o.LargestBodyKey = size, "load.size"
		checkRemedy(t, openIn(t, b, rabbittest.ManagementConfig(t), o), want)
	}
}
