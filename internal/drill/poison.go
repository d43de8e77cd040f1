package drill

import (
	"fmt"
	"math"
	"strings"

	"spillway/internal/profile"
	"spillway/loadgen/publish"
)

// This file decides which invalid messages a drill sends.

// poisonShare gives a drill about ten invalid messages. More would hold up a service that retries
// them in its handler.
const poisonShare = 0.06

// poisonKinds returns the kinds in the profile, or else a truncated body and one that PostgreSQL refuses.
func (l loadSizer) poisonKinds() []profile.Bad {
	kinds := l.profile.Load.Bad
	if len(kinds) == 0 {
		kinds = []profile.Bad{{Kind: "bad-json"}}
		if l.hasJSONText && l.profile.Service.UsesDatabase() {
			kinds = append(kinds, profile.Bad{Kind: profile.BadNULCharacter})
		}
	}
	return kinds
}

// shareOfKind returns the share of a drill's messages that each kind of invalid message gets. It is at least a third
// of poisonShare, and is rounded to the four decimals that poisonSetting writes.
func shareOfKind(messages float64, kinds int) float64 {
	share := shareWithMinAffected(messages, poisonShare)
	return math.Round(1e4*max(share/float64(kinds), poisonShare/3)) / 1e4
}

// poisonSetting returns the setting for invalid messages.
func (l loadSizer) poisonSetting() profile.Set {
	kinds := l.poisonKinds()
	share := shareOfKind(l.shortestDrillMessages(), len(kinds))
	items := make([]string, len(kinds))
	for i, bad := range kinds {
		items[i] = fmt.Sprintf("{kind: %s, field: %q, share: %.4f}", bad.Kind, bad.Field, share)
	}
	return drillSetting("load.bad", "["+strings.Join(items, ", ")+"]")
}

// seedWithEveryKind returns the first seed from start on with which poison-message sends each kind, at
// whichever rate it gets. Left to chance, one in twenty drills of a slow service would lack a kind.
func seedWithEveryKind(start uint64, kinds int) uint64 {
	const maxTries = 1000 // with two kinds, about every other seed will do
	for seed := start; seed < start+maxTries; seed++ {
		if sendsEveryKind(seed, kinds) {
			return seed
		}
	}
	return start
}

// sendsEveryKind reports whether a seed draws each kind of invalid message, for every number of messages that the
// drill may have.
func sendsEveryKind(seed uint64, kinds int) bool {
	for messages := minMessages; float64(messages) <= maxRate*steadyDuration.Seconds(); messages++ {
		f := publish.Factory{Seed: seed}
		for i := range kinds {
			f.Bad = append(f.Bad, publish.Bad{Kind: fmt.Sprint(i), Share: shareOfKind(float64(messages), kinds)})
		}
		sent := map[string]bool{"": true} // "" is a valid message, so a complete set has kinds+1 entries
		for seq := 0; seq < messages && len(sent) <= kinds; seq++ {
			sent[f.BadKind(int64(seq))] = true
		}
		if len(sent) <= kinds {
			return false
		}
	}
	return true
}
