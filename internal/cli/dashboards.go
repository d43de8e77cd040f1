package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"spillway/grafana/dashboards"
	"spillway/internal/stack"
)

func (a *app) newDashboards() *cobra.Command {
	return &cobra.Command{
		Use:   "dashboards DIR",
		Short: "Write the Grafana dashboards and Prometheus alert rules",
		Long: `Write this version's Grafana dashboards (*.json) and Prometheus alert rules (alerts.yml) into DIR,
creating it if needed. Files with the same names are replaced; other files are kept.

Import or provision the dashboards in Grafana, and add alerts.yml to rule_files in Prometheus.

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
				return usageError(errors.New("DIR is empty: name a directory, such as spillway-grafana"))
			}
			if err := writeDashboards(args[0], cmd.OutOrStdout()); err != nil {
				return environmentError(fmt.Errorf("write dashboards: %w; name a directory that you can write to", err))
			}
			return nil
		},
	}
}

// writeDashboards writes the files and prints their paths.
func writeDashboards(dir string, out io.Writer) error {
	names, err := fs.Glob(dashboards.Files, "*.json")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	write := func(name string, content []byte) error {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o644); err != nil {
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
	return write("alerts.yml", rules)
}
