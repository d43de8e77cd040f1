// Package buildinfo says which version and commit this binary was built from.
package buildinfo

import (
	"os"
	"runtime/debug"
	"strings"
	"sync"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"spillway/internal/sys/fspath"
)

// nextVersion is the version of untagged builds.
const nextVersion = "0.1.0-dev"

const unknownRevision = "unknown"

var thisVersion, thisRevision = versionAndRevision(debug.ReadBuildInfo())

// Version returns the tag of this build without its "v", or the version of the next release.
func Version() string { return thisVersion }

// Revision returns the commit that the binary was built from, with "+dirty" for uncommitted
// changes. It falls back to the tag, and then to "unknown".
func Revision() string { return thisRevision }

// ID identifies this build by the checksum of its program, since builds may share a Revision such as "unknown".
func ID() string { return thisID() }

var thisID = sync.OnceValue(func() string {
	program, _ := os.Executable() // without it, version and revision remain
	return thisVersion + " " + thisRevision + " " + fspath.Checksum(program)
})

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
