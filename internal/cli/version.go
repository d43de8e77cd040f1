package cli

import (
	"fmt"
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"spillway/internal/sys/buildinfo"
)

func newVersion(w io.Writer) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version, revision and Go version",
		Long:  `Print the version, revision and Go version. "spillway --version" does the same.`,
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if asJSON {
				return printJSON(w, map[string]string{
					"version": buildinfo.Version(), "revision": buildinfo.Revision(), "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
				})
			}
			fmt.Fprintln(w, versionLine())
			return nil
		},
	}
	addJSONFlag(cmd, "version", &asJSON, "print them as JSON")
	return cmd
}

func versionLine() string {
	return fmt.Sprintf("spillway %s %s %s %s/%s", buildinfo.Version(), buildinfo.Revision(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
