// Package origin decides whether -o may reuse the runs that an earlier command has stored. Besides the
// profile, they must have the same build of spillway, servers and code of the service. Where that cannot be
// told, only a command that was interrupted or undecided is continued.
package origin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/wholefile"
)

// File holds the Origin of the runs in its directory.
const File = ".spillway-origin.json"

// Origin is what runs depend on, besides their profile.
type Origin struct {
	Build      string `json:"build"`   // see buildinfo.ID
	Servers    string `json:"servers"` // see run.Servers.Describe; "" if they did not respond
	Code       Code   `json:"code"`
	Unfinished bool   `json:"unfinished"` // the last command has not decided its answer
}

// Read returns the origin of the runs in dir. A missing or damaged record allows no reuse.
func Read(dir string) (o Origin) {
	if text, err := os.ReadFile(filepath.Join(dir, File)); err != nil || json.Unmarshal(text, &o) != nil {
		return Origin{}
	}
	return o
}

// Write records the origin of the runs in dir.
func (o Origin) Write(dir string) error {
	text, err := json.MarshalIndent(o, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(dir, File), text)
}

var errOtherBuild = errors.New("runs of another build of spillway")

// MayReuse returns an error, which describes the earlier runs, unless they may stand for runs of o. unknown is
// "servers" or "code" if they may although that could not be compared.
func (o Origin) MayReuse(earlier Origin) (unknown string, err error) {
	changed, isCodeKnown := o.Code.changedSince(earlier.Code)
	switch {
	case o.Build != earlier.Build:
		return "", errOtherBuild
	case o.Servers != earlier.Servers:
		return "", fmt.Errorf("runs on other servers (%s, now %s)", profile.Printable(cmp.Or(earlier.Servers, "unknown")), profile.Printable(o.Servers))
	case changed != "":
		return "", fmt.Errorf("runs of other code, since %s has changed", result.Plain(changed))
	case !isCodeKnown:
		unknown = "code"
	case o.Servers == "":
		unknown = "servers"
	}
	if unknown != "" && !earlier.Unfinished {
		return "", fmt.Errorf("the runs of a finished command, whose %s may have changed since", unknown)
	}
	return unknown, nil
}
