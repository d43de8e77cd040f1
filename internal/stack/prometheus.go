package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"spillway/internal/sys/child"
)

// prometheus is one Prometheus server that finds its targets in files.
type prometheus struct {
	base
	version string // set by readVersion
}

// readVersion runs the program with --version, since flags and configuration depend on the version.
func (p *prometheus) readVersion(ctx context.Context, s *service) error {
	if err := s.runToEnd(ctx, p.command(nil, p.programs["prometheus"], "--version"), ErrNotReady); err != nil {
		return s.withLogTail(err)
	}
	_, after, _ := strings.Cut(tail(s.logPath(), logTailLines), "version ") // "prometheus, version 3.5.3 (branch: ..."
	p.version, _, _ = strings.Cut(after, " ")
	return nil
}

func (p *prometheus) prepare(ports []int) error {
	p.ports = ports
	config, err := embeddedConfig(prometheusConfigFile, false)
	if err != nil {
		return fmt.Errorf("configure prometheus: %w", err)
	}
	alerts, err := composeFiles.ReadFile("compose/" + alertRulesFile)
	if err != nil {
		return fmt.Errorf("configure prometheus: %w", err)
	}
	return errors.Join(p.write(prometheusConfigFile, p.config(config)), p.write(alertRulesFile, string(alerts)))
}

const (
	prometheusConfigFile = "prometheus.yml"
	alertRulesFile       = "alerts.yml"
)

// runsJob matches the job of prometheus.yml that scrapes runs. A stack has none, since its runs send
// their samples.
var runsJob = regexp.MustCompile(`(?m)^  - job_name: spillway\b.*\n(?:    .*\n)+`)

// config replaces the container's directories with this stack's.
func (p *prometheus) config(text string) string {
	if !atLeast(p.version, 2, 39) {
		text = outOfOrder.ReplaceAllString(text, "")
	}
	return strings.NewReplacer("/etc/prometheus/", "", "/servers/", "").Replace(text)
}

// outOfOrder matches the section of prometheus.yml that lets it accept past samples. Versions before 2.39 refuse it.
var outOfOrder = regexp.MustCompile(`(?m)^storage:\n(?: .*\n)+`)

func (p *prometheus) spec() child.Program {
	argv := []string{
		p.programs["prometheus"],
		"--config.file=" + prometheusConfigFile,
		"--storage.tsdb.path=" + p.data.path(Prometheus, "data"),
		"--web.listen-address=" + p.listen(),
		"--web.enable-remote-write-receiver",
		"--enable-feature=native-histograms", // needed from 2.40 to 3.8; other versions only log a warning
		"--log.level=info",
	}
	if atLeast(p.version, 3, 0) {
		argv = append(argv, "--scrape.discovery-reload-interval=1s") // by default, discovering RabbitMQ takes up to 10 s
	}
	return p.command(nil, argv...)
}

func (p *prometheus) listen() string { return "127.0.0.1:" + strconv.Itoa(p.ports[0]) }

var errAnotherServer = errors.New("another server is listening on the port")

// verify checks that the responding Prometheus uses this stack's data directory.
func (p *prometheus) verify(ctx context.Context) error {
	var flags struct {
		Data map[string]string `json:"data"`
	}
	if err := getJSON(ctx, "http://"+p.listen()+"/api/v1/status/flags", &flags); err != nil {
		return err
	}
	if flags.Data["storage.tsdb.path"] != p.data.path(Prometheus, "data") {
		return errAnotherServer
	}
	return nil
}

// addTarget adds one of the stack's servers to the targets. The file is renamed into place, because
// Prometheus may read it at any time.
func (p *prometheus) addTarget(service string, port int) error {
	targets, err := json.Marshal([]map[string]any{{
		"targets": []string{"127.0.0.1:" + strconv.Itoa(port)},
		"labels":  map[string]string{"service": service},
	}})
	if err != nil {
		return fmt.Errorf("target of %s: %w", service, err)
	}
	if err := p.write(service+".part", string(targets)); err != nil {
		return err
	}
	return os.Rename(p.data.path(Prometheus, service+".part"), p.data.path(Prometheus, service+".json"))
}

// AlertRules returns the Prometheus rule file that a stack's Prometheus loads.
func AlertRules() ([]byte, error) { return composeFiles.ReadFile("compose/" + alertRulesFile) }
