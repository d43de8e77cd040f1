package drill

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strconv"
	"strings"

	"spillway/internal/result"
	"spillway/internal/result/stored"
)

const randomPrefix = "random-"

// RandomName returns the name of the random drill with a seed.
func RandomName(seed uint64) string { return randomPrefix + strconv.FormatUint(seed, 10) }

// IsRandom reports whether a name is that of a random drill.
func IsRandom(name string) bool { return strings.HasPrefix(name, randomPrefix) }

func replayCommand(name string) string {
	return "spillway drill --random 1 --seed " + strings.TrimPrefix(name, randomPrefix)
}

// Build identifies a build of spillway, as results record it.
type Build struct{ Version, Revision string }

// passedBefore returns the earlier outcome of a random drill if s.Dir holds a pass by the build
// s.Resume, with the same profile.
func (s *Series) passedBefore(job Job) (Outcome, bool) {
	if s.Resume == nil || !IsRandom(job.Name) {
		return Outcome{}, false
	}
	res, err := stored.Read(filepath.Join(s.Dir, job.Name))
	if err != nil || res.Verdict != result.Pass || res.Run.ExitCode != result.ExitPass || *s.Resume != (Build{res.Run.Version, res.Run.Revision}) {
		return Outcome{}, false
	}
	var earlierProfile bytes.Buffer
	currentProfile, err := json.Marshal(job.Profile)
	if err != nil || json.Compact(&earlierProfile, res.Profile) != nil || !bytes.Equal(earlierProfile.Bytes(), currentProfile) {
		return Outcome{}, false
	}
	o := NewOutcome(job.Name, res, nil, res.Run.FinishedAt.Sub(res.Run.StartedAt).Seconds())
	o.Notes = append(o.Notes, "not repeated: it already passed with the same build and settings")
	return o, true
}
