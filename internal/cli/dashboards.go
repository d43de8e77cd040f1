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
	"spillway/internal/sys/owned"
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

func newDashboards(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "dashboards DIR",
		Short: "Write the Grafana dashboards, their provisioning and alert rules",
		Long: `Write this version's Grafana dashboards (*.json), the files that provision them (provisioning/), and
Prometheus alert rules (alerts.yml) into DIR, creating it if needed. Files that spillway wrote there
are replaced, unless you have edited them; then nothing is written.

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
			if err := writeDashboards(a.ownedDir(args[0]), prometheus, cmd.OutOrStdout()); err != nil {
				return exit.Environment(err)
			}
			return nil
		},
	}
}

// writeDashboards writes the files and prints their paths.
func writeDashboards(dir owned.Dir, prometheus string, out io.Writer) error {
	files, err := dashboardFiles(dir.Path, prometheus)
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := dir.Check("spillway", f.Name); err != nil {
			return err
		}
	}

	if err := dir.Write(files...); err != nil {
		return fmt.Errorf("write dashboards: %w; name a directory that you can write to", err)
	}
	for _, f := range files {
		fmt.Fprintln(out, filepath.Join(dir.Path, f.Name))
	}
	return nil
}

func dashboardFiles(dir, prometheus string) (files []owned.File, err error) {
	names, globErr := fs.Glob(dashboards.Files, "*.json")
	rules, rulesErr := stack.AlertRules()
	absolute, pathErr := filepath.Abs(dir)
	if err := errors.Join(globErr, rulesErr, pathErr); err != nil {
		return nil, err
	}

	for _, name := range names {
		content, err := dashboards.Files.ReadFile(name)
		if err != nil {
			return nil, err
		}
		files = append(files, owned.File{Name: name, Data: content})
	}

	if u, err := url.Parse(prometheus); err == nil && u.User != nil { // the file is readable by all
		u.User = nil
		prometheus = u.String()
	}
	return append(files,
		owned.File{Name: "alerts.yml", Data: rules},
		owned.File{Name: "provisioning/dashboards/spillway.yml", Data: fmt.Appendf(nil, dashboardProvider, quoteForProvisioning(absolute))},
		owned.File{Name: "provisioning/datasources/spillway.yml", Data: fmt.Appendf(nil, dataSource, quoteForProvisioning(prometheus))},
	), nil
}

// quoteForProvisioning quotes a value of a provisioning file, in which Grafana would expand a single $.
func quoteForProvisioning(value string) string {
	return strconv.Quote(strings.ReplaceAll(value, "$", "$$"))
}
