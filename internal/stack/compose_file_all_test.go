//go:build all

package stack

import (
	"cmp"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"

	"spillway/internal/observe/metrics"
	"spillway/internal/testutil/must"
)

// repository is the directory that contains docker-compose.yml.
const repository = "../.."

// loadProject reads docker-compose.yml as docker compose does: schema, interpolation, included
// files, and every service.
func loadProject(t *testing.T, env ...string) *types.Project {
	t.Helper()
	return load(t, filepath.Join(repository, "docker-compose.yml"), cli.WithEnv(env), cli.WithProfiles(append(optionalServices(), "run")))
}

func load(t *testing.T, file string, with ...cli.ProjectOptionsFn) *types.Project {
	t.Helper()
	o := must.Get(cli.NewProjectOptions([]string{file}, with...))(t)
	return must.Get(o.LoadProject(t.Context()))(t)
}

// moved has non-default ports and another password, to expose values that are hard-coded in a
// second place.
var moved = []string{
	"SPILLWAY_AMQP_PORT=1001", "SPILLWAY_MANAGEMENT_PORT=1002", "SPILLWAY_RABBITMQ_METRICS_PORT=1003", "SPILLWAY_POSTGRES_PORT=1004",
	"SPILLWAY_PROMETHEUS_PORT=1005", "SPILLWAY_GRAFANA_PORT=1006", "SPILLWAY_JETSTREAM_PORT=1007", "SPILLWAY_KAFKA_PORT=1008", "SPILLWAY_SQS_PORT=1009", "SPILLWAY_PASSWORD=other",
}

func TestComposeFile_optionalBrokersNeedProfile(t *testing.T) {
	t.Parallel()
	project := load(t, filepath.Join(repository, "docker-compose.yml"))
	if names := project.ServiceNames(); !slices.Equal(names, []string{"grafana", "postgres", "prometheus", "rabbitmq"}) {
		t.Errorf("up starts %v", names)
	}
}

func TestComposeFile_reliesOnNoDefaultOfDocker(t *testing.T) {
	t.Parallel()
	services := loadProject(t).Services
	if got := services["spillway"].PullPolicy; got != types.PullPolicyBuild {
		t.Errorf("the pull policy is %q, so an upgrade keeps the old image", got)
	}
	if got := services[RabbitMQ].Ulimits["nofile"]; got == nil || got.Soft != 16384 || got.Hard != 16384 {
		t.Errorf("the broker's limit of open files is %+v", got)
	}
}

// TestComposeFile_portsMatchAddresses uses the settings that a container stack writes for compose.
func TestComposeFile_portsMatchAddresses(t *testing.T) {
	t.Parallel()
	c, _ := recorded(t, AllServices()...)
	project := load(t, filepath.Join(c.dir, "compose.yml"), cli.WithEnvFiles(c.environmentFile()), cli.WithDotEnv, cli.WithProfiles(optionalServices()))
	a := c.Addresses()
	for address, port := range map[string]struct {
		service string
		target  uint32
	}{a.AMQP: {RabbitMQ, 5672}, a.Management: {RabbitMQ, 15672}, a.JetStream: {JetStream, 4222}, a.Postgres: {PostgreSQL, 5432}} {
		u, err := url.Parse(address)
		if want := published(project, port.service, port.target); err != nil || u.Host != want || want == "" {
			t.Errorf("%s is said to be at %s, and is at %s", port.service, u.Redacted(), want)
		}
		if password, _ := u.User.Password(); port.service == JetStream && *project.Services[JetStream].Environment["QUOTED_PASSWORD"] != `"`+password+`"` {
			t.Error("the NATS server has another password")
		}
	}
	for service, address := range map[string]string{Kafka: a.Kafka, SQS: strings.TrimPrefix(a.SQS, "sqs+")} { // same port inside and outside the container
		u, err := url.Parse(address)
		port, _ := strconv.ParseUint(u.Port(), 10, 16)
		if want := published(project, service, uint32(port)); err != nil || u.Host != want || want == "" {
			t.Errorf("%s is said to be at %s, and is at %s", service, u.Host, want)
		}
	}
	u, _ := url.Parse(a.Kafka)
	password, _ := u.User.Password()
	environment := project.Services[Kafka].Environment
	if got := *environment["KAFKA_ADVERTISED_LISTENERS"]; got != "CLIENTS://"+u.Host {
		t.Errorf("Kafka tells its clients that it is at %s", got)
	}
	for _, listener := range []string{"CLIENTS", "CONTROLLER"} {
		if got, want := *environment["KAFKA_LISTENER_NAME_"+listener+"_PLAIN_SASL_JAAS_CONFIG"], jaasConfig(password); got != want {
			t.Errorf("Kafka's login for %s is %s, want %s", listener, got, want)
		}
	}
}

// published returns the host address of a service's port, or "" if it is not published.
func published(project *types.Project, service string, target uint32) string {
	for _, port := range project.Services[service].Ports {
		if port.Target == target {
			return port.HostIP + ":" + port.Published
		}
	}
	return ""
}

func TestComposeFile_mountsExist(t *testing.T) {
	t.Parallel()
	project := loadProject(t)
	if names := project.ServiceNames(); !slices.Equal(names, []string{"grafana", "jetstream", "kafka", "lead", "load", "postgres", "prometheus", "rabbitmq", "spillway", "sqs", "work"}) {
		t.Errorf("services %v", names)
	}
	for name, service := range project.Services {
		for _, v := range service.Volumes {
			if v.Type == types.VolumeTypeVolume && v.Source == "" {
				continue // removed with its container by down --volumes
			}
			if _, err := os.Stat(v.Source); v.Type != types.VolumeTypeBind || err != nil {
				t.Errorf("%s mounts %s: %v", name, v.Source, err)
			}
		}
		if service.Image == project.Services["spillway"].Image { // built locally, and a one-shot command
			if service.User == "" || strings.HasPrefix(service.User, "0") || !service.ReadOnly {
				t.Errorf("%s runs as %q", name, service.User)
			}
			continue
		}
		if !strings.Contains(service.Image, ":") || strings.HasSuffix(service.Image, ":latest") {
			t.Errorf("%s has the image %s, which may be another one tomorrow", name, service.Image)
		}
		if service.HealthCheck == nil {
			t.Errorf("%s has no health check", name)
		}
	}
	if check := project.Services["rabbitmq"].HealthCheck.Test; len(check) != 2 || !strings.HasPrefix(check[1], "test -s /var/lib/rabbitmq/.erlang.cookie && ") {
		t.Errorf("the broker's check %v, run by root, may make the server's cookie", check)
	}
}

// TestComposeFile_loopbackOnly checks published ports, and the listen addresses of services on the
// host network.
func TestComposeFile_loopbackOnly(t *testing.T) {
	t.Parallel()
	project := loadProject(t)
	for name, service := range project.Services {
		for _, port := range service.Ports {
			if port.HostIP != "127.0.0.1" {
				t.Errorf("%s publishes %s on %q", name, port.Published, port.HostIP)
			}
		}
	}
	if !slices.Contains(project.Services["prometheus"].Command, "--web.listen-address=127.0.0.1:9090") {
		t.Errorf("prometheus runs as %v", project.Services["prometheus"].Command)
	}
	if address := project.Services["grafana"].Environment["GF_SERVER_HTTP_ADDR"]; address == nil || *address != "127.0.0.1" {
		t.Error("grafana listens beyond loopback")
	}
}

func TestComposeFile_consistentPortsAndPaths(t *testing.T) {
	t.Parallel()
	project := loadProject(t, moved...)
	spillway, grafana, prometheus := project.Services["spillway"].Environment, project.Services["grafana"], project.Services["prometheus"]
	for variable, want := range map[string]string{
		"SPILLWAY_URI": published(project, "rabbitmq", 5672), "SPILLWAY_MANAGEMENT": published(project, "rabbitmq", 15672), "SPILLWAY_POSTGRES": published(project, "postgres", 5432),
		"SPILLWAY_JETSTREAM": published(project, JetStream, 4222), "SPILLWAY_KAFKA": published(project, Kafka, 1008),
		"SPILLWAY_SQS": published(project, SQS, 1009),
	} {
		u, err := url.Parse(*cmp.Or(spillway[variable], new(string)))
		if err != nil || u.Host != want || (u.User != nil && !strings.HasSuffix(u.User.String(), ":other")) {
			t.Errorf("%s is %v, %v; want %s", variable, u, err, want)
		}
	}
	for text, want := range map[string]string{
		project.Configs["servers"].Content: published(project, "rabbitmq", 15692), read(t, "internal/stack/compose/prometheus.yml"): metrics.DefaultAddr,
	} {
		if !strings.Contains(text, `"`+want+`"`) {
			t.Errorf("prometheus does not scrape %s:\n%s", want, text)
		}
	}
	_, port, _ := net.SplitHostPort(strings.TrimPrefix(prometheus.Command[1], "--web.listen-address="))
	source := read(t, "grafana/provisioning/datasources/prometheus.yml")
	if *grafana.Environment["SPILLWAY_PROMETHEUS_PORT"] != port || !strings.Contains(source, "http://127.0.0.1:${SPILLWAY_PROMETHEUS_PORT}") {
		t.Errorf("grafana does not ask prometheus at port %s", port)
	}
	for path, service := range map[string]types.ServiceConfig{
		*grafana.Environment["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]: grafana,
		"/etc/prometheus/" + alertRulesFile:                               prometheus,
	} {
		if _, err := os.Stat(mountedAt(service, path)); err != nil {
			t.Errorf("%s: nothing is mounted at %s: %v", service.Name, path, err)
		}
	}
	if board := read(t, "grafana/provisioning/dashboards/spillway.yml"); !strings.Contains(board, "path: /var/lib/grafana/dashboards\n") {
		t.Errorf("grafana looks for dashboards elsewhere:\n%s", board)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text := must.Get(os.ReadFile(filepath.Join(repository, path)))(t)
	return string(text)
}

// mountedAt returns what is mounted at a container path, or "" for nothing.
func mountedAt(service types.ServiceConfig, path string) string {
	for _, v := range service.Volumes {
		if rest, inside := strings.CutPrefix(path, v.Target); inside {
			return v.Source + rest
		}
	}
	return ""
}

// TestComposeFile_prometheusMounts checks that each path in the configuration has a mount or a
// config.
func TestComposeFile_prometheusMounts(t *testing.T) {
	t.Parallel()
	service := loadProject(t).Services["prometheus"]
	text := must.Get(composeFiles.ReadFile("compose/prometheus.yml"))(t)
	folders := 0
	for _, word := range strings.FieldsFunc(string(text), func(r rune) bool { return strings.ContainsRune("[]\", \n", r) }) {
		if !strings.HasPrefix(word, "/") || word == "/metrics/detailed" {
			continue
		}
		folders++
		given := slices.ContainsFunc(service.Configs, func(c types.ServiceConfigObjConfig) bool { return filepath.Dir(c.Target) == filepath.Dir(word) })
		if !given && mountedAt(service, filepath.Dir(word)) == "" && mountedAt(service, word) == "" {
			t.Errorf("nothing is at %s", word)
		}
	}
	if folders < 3 {
		t.Errorf("%d paths were found", folders)
	}
}

func TestPrometheus_acceptsPushedRuns(t *testing.T) {
	t.Parallel()
	process := &prometheus{base: base{data: &dataDir{}, ports: []int{9090}}}
	for name, argv := range map[string][]string{"container": loadProject(t).Services["prometheus"].Command, "process": process.spec().Args} {
		if !slices.Contains(argv, "--web.enable-remote-write-receiver") {
			t.Errorf("the %s has no receiver: %q", name, argv)
		}
	}
	for version, want := range map[string]bool{"3.5.3": true, "2.39.0": true, "2.34.0": false, "": false} {
		process.version = version
		config := process.config(read(t, "internal/stack/compose/prometheus.yml"))
		if strings.Contains(config, "out_of_order_time_window: 15d") != want || strings.Contains(config, "storage:") != want || !strings.Contains(config, "rule_files:") {
			t.Errorf("Prometheus %q should accept past runs: %v\n%s", version, want, config)
		}
	}
}
