package experiment

import (
	"fmt"
	"io"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sys/address"
)

// ExportOptions configure an Exporter.
type ExportOptions struct {
	Command string
	Addr    string              // of /metrics; "" is the default
	Remote  *remotewrite.Client // nil without --remote-write
	Labels  map[string]string   // the user's
	Grafana *url.URL            // from ParseGrafanaURL; nil prints no link
	Links   io.Writer           // receives the link to Grafana
	Warnf   func(format string, args ...any)
}

// Exporter exports the metrics of all runs of one command.
type Exporter struct {
	options  ExportOptions
	endpoint *run.Endpoint
	started  time.Time
	runIDs   []string // ids of the runs that were added
}

// NewExporter returns an exporter. Call StopServing before the servers stop, and Close after the
// progress panel is closed.
func NewExporter(o ExportOptions) *Exporter {
	return &Exporter{options: o, endpoint: &run.Endpoint{Addr: o.Addr, Remote: o.Remote}, started: time.Now()}
}

// Endpoint returns the endpoint, for a single run that needs none of the labels of Add.
func (e *Exporter) Endpoint() *run.Endpoint { return e.endpoint }

// Fork returns an exporter for runs that overlap with those of e, since an endpoint serves one run at a
// time. End it with Join, not with Close.
func (e *Exporter) Fork() *Exporter {
	return &Exporter{options: e.options, endpoint: &run.Endpoint{Remote: e.options.Remote}, started: e.started}
}

// Join adds the runs of a fork to the link of e. The fork must stop serving by itself.
func (e *Exporter) Join(fork *Exporter) { e.runIDs = append(e.runIDs, fork.runIDs...) }

// Add registers a run and gives it two labels: "command", and "settings", which distinguishes it
// from the command's other runs. The user's labels take precedence.
func (e *Exporter) Add(o *run.Options, settingsLabel string) {
	o.Metrics = e.endpoint
	o.Labels = map[string]string{"command": e.options.Command, "settings": settingsLabel}
	maps.DeleteFunc(o.Labels, func(name, _ string) bool { return o.Profile.Labels[name] != "" })
	maps.Copy(o.Labels, e.options.Labels)
	e.runIDs = append(e.runIDs, o.RunID)
}

// StopServing closes the endpoint. A second call does nothing.
func (e *Exporter) StopServing() { e.endpoint.Close() }

// Close sends the remaining samples by remote write. A failure to send causes a warning, and never
// changes the exit code. A second call does nothing.
func (e *Exporter) Close() {
	e.StopServing()
	if err := e.options.Remote.Close(); err != nil {
		e.options.Warnf("%v", err)
	}
}

// ParseGrafanaURL returns Grafana's root URL. text is that URL, or the URL of any dashboard. It
// returns nil for "".
func ParseGrafanaURL(text string) (*url.URL, error) {
	if text == "" {
		return nil, nil //nolint:nilnil // no link is printed
	}
	u, err := url.Parse(text)
	if err != nil || !address.IsHTTP(u) || u.User != nil {
		return nil, exit.InvalidUsagef("--grafana: want a URL without a login, such as http://127.0.0.1:3000")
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

// PrintLink prints the link to the dashboard of the runs, if there are any and --grafana is set.
func (e *Exporter) PrintLink(now time.Time) {
	if link := e.Link(e.runIDs, now); link != "" {
		fmt.Fprintln(e.options.Links, "Grafana:", link)
	}
}

// Link returns the link to the dashboard of some runs, or "" without runs or without --grafana.
func (e *Exporter) Link(runIDs []string, now time.Time) string {
	if e.options.Grafana == nil || len(runIDs) == 0 {
		return ""
	}
	dashboard := "spillway-runs"
	query := e.options.Grafana.Query()
	switch {
	case e.options.Command == "run":
		dashboard = "spillway-run-overview"
		query["var-run"] = runIDs
	case len(runIDs) > maxLinkedRuns:
		query.Set("var-runs", "$__all")
	default:
		query["var-runs"] = runIDs
	}
	query.Set("from", strconv.FormatInt(e.started.UnixMilli(), 10))
	query.Set("to", strconv.FormatInt(now.Add(linkMargin).UnixMilli(), 10))
	link := e.options.Grafana.JoinPath("d", dashboard)
	link.RawQuery = query.Encode()
	return link.String()
}
