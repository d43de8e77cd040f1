package buildinfo

import (
	"runtime/debug"
	"testing"
)

func TestVersion_comesFromBuildInfo(t *testing.T) {
	t.Parallel()
	checkout := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: "ba5d13d00c0ffee00c0ffee00c0ffee00c0ffee0"}, {Key: "vcs.modified", Value: modified}}
	}
	for name, row := range map[string]struct {
		module            string
		settings          []debug.BuildSetting
		version, revision string
	}{
		"a checkout":                      {"v0.0.0-20261222204723-ba5d13d00c0f", checkout("false"), nextVersion, "ba5d13d00c0f"},
		"a checkout with changes":         {"v0.0.0-20261222204723-ba5d13d00c0f+dirty", checkout("true"), nextVersion, "ba5d13d00c0f+dirty"},
		"a checkout of a tag":             {"v1.2.3", checkout("false"), "1.2.3", "ba5d13d00c0f"},
		"a changed checkout of a tag":     {"v1.2.3+dirty", checkout("true"), "1.2.3", "ba5d13d00c0f+dirty"},
		"a checkout after a tag":          {"v1.2.4-0.20261222204723-ba5d13d00c0f", checkout("false"), nextVersion, "ba5d13d00c0f"},
		"a module by its tag":             {"v1.2.3-rc.1", nil, "1.2.3-rc.1", "v1.2.3-rc.1"},
		"a module by its commit":          {"v0.0.0-20261222204723-ba5d13d00c0f", nil, nextVersion, "ba5d13d00c0f"},
		"a folder that Git knows nothing": {"(devel)", nil, nextVersion, "unknown"},
	} {
		version, revision := versionAndRevision(&debug.BuildInfo{Main: debug.Module{Version: row.module}, Settings: row.settings}, true)
		if version != row.version || revision != row.revision {
			t.Errorf("%s: %s %s, want %s %s", name, version, revision, row.version, row.revision)
		}
	}
	if version, revision := versionAndRevision(nil, false); version != nextVersion || revision != "unknown" {
		t.Errorf("a binary that says nothing: %s %s", version, revision)
	}
}
