package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/observe/metrics"
	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/result/exit"
	"spillway/internal/run"
)

// exportFlags configure the export of metrics to Prometheus, and the Grafana link.
type exportFlags struct {
	labels  map[string]string
	addr    string
	grafana string
	remote  remoteWriteFlag
}

func (f *exportFlags) register(flags *pflag.FlagSet) {
	flags.Var((*labelFlag)(&f.labels), "label", "add the label `key=value` to the result and its metrics; repeatable")
	flags.StringVar(&f.addr, "metrics-addr", "", "listen `address` of /metrics, which has no authentication; :9464 listens on all interfaces (default 127.0.0.1:9464, or the next free port)")
	f.remote.register(flags)
	flags.StringVar(&f.grafana, "grafana", "", "`URL` of your Grafana; prints a link to the dashboard and time range")
}

// exporter exports the metrics of all runs of one command.
type exporter struct {
	endpoint *run.Endpoint
	remote   *remotewrite.Client // nil without --remote-write
	warn     func(format string, args ...any)
	command  string
	labels   map[string]string
	grafana  *url.URL // nil without --grafana
	started  time.Time
	runIDs   []string // ids of the runs that were added
}

// newExporter validates the flags. Call stopServing before the servers stop, and close after the
// progress panel is closed.
func (a *app) newExporter(ctx context.Context, f *exportFlags, command string) (*exporter, error) {
	if err := metrics.CheckAddr(f.addr); err != nil {
		return nil, exit.Usage(fmt.Errorf("--metrics-addr %q: %w; want host:port such as %s", f.addr, err, metrics.DefaultAddr))
	}
	grafana, err := parseGrafanaURL(f.grafana)
	if err != nil {
		return nil, err
	}
	remote, err := f.remote.open(ctx, a.getenv)
	if err != nil {
		return nil, err
	}
	return &exporter{
		endpoint: &run.Endpoint{Addr: f.addr, Push: remote.Watch}, remote: remote, warn: a.warn,
		command: command, labels: f.labels, grafana: grafana, started: time.Now(),
	}, nil
}

// add registers a run and gives it two labels: "command", and "settings", which distinguishes it
// from the command's other runs. The user's labels take precedence.
func (e *exporter) add(o *run.Options, settingsLabel string) {
	o.Metrics = e.endpoint
	o.Labels = map[string]string{"command": e.command, "settings": settingsLabel}
	maps.DeleteFunc(o.Labels, func(name, _ string) bool { return o.Profile.Labels[name] != "" })
	maps.Copy(o.Labels, e.labels)
	e.runIDs = append(e.runIDs, o.RunID)
}

func (e *exporter) stopServing() { e.endpoint.Close() }

// close sends the remaining samples by remote write. A failure to send causes a warning, and never
// changes the exit code. A second call does nothing.
func (e *exporter) close() {
	e.stopServing()
	if err := e.remote.Close(); err != nil {
		e.warn("%v", err)
	}
}

// parseGrafanaURL returns Grafana's root URL. text is that URL, or the URL of any dashboard. It
// returns nil for "".
func parseGrafanaURL(text string) (*url.URL, error) {
	if text == "" {
		return nil, nil //nolint:nilnil // no link is printed
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		return nil, exit.Usage(fmt.Errorf("%w: --grafana: want a URL without a login, such as http://127.0.0.1:3000", exit.ErrUsage))
	}
	root := &url.URL{Scheme: u.Scheme, Host: u.Host}
	root.Path, _, _ = strings.Cut(u.Path, "/d/")
	if org := u.Query().Get("orgId"); org != "" {
		root.RawQuery = url.Values{"orgId": {org}}.Encode()
	}
	return root, nil
}

// linkMargin widens the time range of a link, so that it includes the last scrape.
const linkMargin = 15 * time.Second

// maxLinkedRuns keeps a link below 4,000 characters. A link to more runs selects all in its time range.
const maxLinkedRuns = 100

// printLink prints the link to the dashboard of the runs, if there are any and --grafana is set.
func (e *exporter) printLink(w io.Writer, runIDs []string, now time.Time) {
	if link := e.link(runIDs, now); link != "" {
		fmt.Fprintln(w, "Grafana:", link)
	}
}

func (e *exporter) link(runIDs []string, now time.Time) string {
	if e.grafana == nil || len(runIDs) == 0 {
		return ""
	}
	dashboard := "spillway-runs"
	query := e.grafana.Query()
	switch {
	case e.command == "run":
		dashboard = "spillway-run-overview"
		query["var-run"] = runIDs
	case len(runIDs) > maxLinkedRuns:
		query.Set("var-runs", "$__all")
	default:
		query["var-runs"] = runIDs
	}
	query.Set("from", strconv.FormatInt(e.started.UnixMilli(), 10))
	query.Set("to", strconv.FormatInt(now.Add(linkMargin).UnixMilli(), 10))
	link := e.grafana.JoinPath("d", dashboard)
	link.RawQuery = query.Encode()
	return link.String()
}
