package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"spillway/grafana/dashboards"
	"spillway/internal/result/exit"
	"spillway/internal/stack"
	"spillway/internal/sys/wholefile"
)

const defaultPrometheus = "http://127.0.0.1:9090"

// These are the provisioning files. Unlike in docker-compose.yml, the data source has its own name and
// is not the default, so that it replaces no existing data source.
const (
	dashboardProvider = `apiVersion: 1
providers:
  - name: spillway
    type: file
    allowUiUpdates: false
    options:
      path: %s
`
	dataSource = `apiVersion: 1
datasources:
  - name: spillway
    uid: spillway
    type: prometheus
    access: proxy
    url: %s
    jsonData:
      timeInterval: 1s
`
)

func (a *app) newDashboards() *cobra.Command {
	return &cobra.Command{
		Use:   "dashboards DIR",
		Short: "Write the Grafana dashboards, their provisioning and alert rules",
		Long: `Write this version's Grafana dashboards (*.json), the files that provision them (provisioning/), and
Prometheus alert rules (alerts.yml) into DIR, creating it if needed. Files with the same names are
replaced; other files are kept.

Import the dashboards, or copy the two files below DIR/provisioning to the same places in Grafana's
existing provisioning directory, such as /etc/grafana/provisioning, and restart Grafana. The files
name DIR and the data source's URL as this machine sees them, so edit both for a container. The
data source is $SPILLWAY_PROMETHEUS, which "spillway stack env" sets, or else ` + defaultPrometheus + `.
For alerts, add alerts.yml to rule_files in Prometheus.

Exit codes:
  0    the files were written
  2    invalid flags or arguments
  6    environment error`,
		Example: "  spillway dashboards spillway-grafana",
		Args:    cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return exit.Usage(errors.New("DIR is empty: name a directory, such as spillway-grafana"))
			}
			prometheus := cmp.Or(os.Getenv("SPILLWAY_PROMETHEUS"), defaultPrometheus)
			if err := writeDashboards(args[0], prometheus, cmd.OutOrStdout()); err != nil {
				return exit.Environment(fmt.Errorf("write dashboards: %w; name a directory that you can write to", err))
			}
			return nil
		},
	}
}

// writeDashboards writes the files and prints their paths.
func writeDashboards(dir, prometheus string, out io.Writer) error {
	names, err := fs.Glob(dashboards.Files, "*.json")
	if err != nil {
		return err
	}
	write := func(name string, content []byte) error {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := wholefile.Write(path, content); err != nil {
			return err
		}
		fmt.Fprintln(out, path)
		return nil
	}
	for _, name := range names {
		content, err := dashboards.Files.ReadFile(name)
		if err != nil {
			return err
		}
		if err := write(name, content); err != nil {
			return err
		}
	}
	rules, err := stack.AlertRules()
	if err != nil {
		return err
	}
	if err := write("alerts.yml", rules); err != nil {
		return err
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := write("provisioning/dashboards/spillway.yml", fmt.Appendf(nil, dashboardProvider, quoteForProvisioning(absolute))); err != nil {
		return err
	}
	if u, err := url.Parse(prometheus); err == nil && u.User != nil { // the file is readable by all
		u.User = nil
		prometheus = u.String()
	}
	return write("provisioning/datasources/spillway.yml", fmt.Appendf(nil, dataSource, quoteForProvisioning(prometheus)))
}

// quoteForProvisioning quotes a value of a provisioning file, in which Grafana would expand a single $.
func quoteForProvisioning(value string) string {
	return strconv.Quote(strings.ReplaceAll(value, "$", "$$"))
}
