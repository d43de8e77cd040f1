package cli

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"

	"spillway/internal/experiment"
	"spillway/internal/observe/metrics"
	"spillway/internal/result/exit"
)

// exportFlags configure the export of metrics to Prometheus, and the Grafana link.
type exportFlags struct {
	labels  map[string]string
	addr    string
	grafana string
	remote  remoteWriteFlag
}

func (f *exportFlags) addFlags(flags *pflag.FlagSet) {
	flags.Var((*labelFlag)(&f.labels), "label", "add the label `key=value` to the result and its metrics; repeatable")
	flags.StringVar(&f.addr, "metrics-addr", "",
		"listen `address` of /metrics, which has no authentication; :9464 listens on all interfaces (default 127.0.0.1:9464, or the next free port)")
	f.remote.addFlags(flags)
	flags.StringVar(&f.grafana, "grafana", "", "`URL` of your Grafana; prints a link to the dashboard and time range")
}

// newExporter validates the flags. The caller must close the exporter.
func (a *app) newExporter(ctx context.Context, f *exportFlags, command string) (*experiment.Exporter, error) {
	if err := metrics.CheckAddr(f.addr); err != nil {
		return nil, exit.Usage(fmt.Errorf("--metrics-addr %q: %w; want host:port such as %s", f.addr, err, metrics.DefaultAddr))
	}
	grafana, err := experiment.ParseGrafanaURL(f.grafana)
	if err != nil {
		return nil, err
	}
	remote, err := f.remote.openClient(ctx, a.getenv)
	if err != nil {
		return nil, err
	}
	return experiment.NewExporter(experiment.ExportOptions{
		Command: command, Addr: f.addr, Remote: remote, Labels: f.labels, Grafana: grafana, Links: a.stderr, Warnf: a.warn,
	}), nil
}
