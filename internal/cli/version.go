package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// nextVersion is the version of untagged builds.
const nextVersion = "0.1.0-dev"

const unknownRevision = "unknown"

var version, thisRevision = versionAndRevision(debug.ReadBuildInfo())

func (a *app) newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version, revision and Go version",
		Long:  `Print the version, revision and Go version. "spillway --version" does the same.`,
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if asJSON {
				return printJSON(a.stdout, map[string]string{
					"version": version, "revision": revision(), "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
				})
			}
			fmt.Fprintln(a.stdout, versionLine())
			return nil
		},
	}
	addJSONFlag(cmd, "version", &asJSON, "print them as JSON")
	return cmd
}

func versionLine() string {
	return fmt.Sprintf("spillway %s %s %s %s/%s", version, revision(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// revision returns the commit that the binary was built from, with "+dirty" for uncommitted
// changes. It falls back to the tag, and then to "unknown".
func revision() string { return thisRevision }

// versionAndRevision extracts version and revision from Go's build info. The main module's version is a tag,
// a pseudo-version or "(devel)". A build in a checkout also records the commit.
func versionAndRevision(info *debug.BuildInfo, ok bool) (version, revision string) {
	if !ok {
		return nextVersion, unknownRevision
	}
	version = nextVersion
	revision = unknownRevision
	switch moduleVersion := info.Main.Version; {
	case module.IsPseudoVersion(moduleVersion):
		revision, _ = module.PseudoVersionRev(moduleVersion) // cannot fail for a pseudo-version
	case semver.IsValid(moduleVersion):
		revision, _, _ = strings.Cut(moduleVersion, "+") // drop "+dirty", which is added below
		version = strings.TrimPrefix(revision, "v")
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	if commit := settings["vcs.revision"]; commit != "" {
		revision = commit[:min(12, len(commit))]
	}
	if settings["vcs.modified"] == "true" {
		revision += "+dirty"
	}
	return version, revision
}
