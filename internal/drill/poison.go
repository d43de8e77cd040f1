package drill

import (
	"fmt"
	"math"
	"slices"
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
func (s *Suite) poisonSetting() profile.Set {
	messages := int64(s.sizer().shortestDrillMessages())
	if s.poisonSettings[messages] == "" {
		var items []string
		for _, bad := range s.poisonFor(messages) {
			items = append(items, fmt.Sprintf("{kind: %s, field: %q, share: %.4f}", bad.Kind, bad.Field, bad.Share))
		}
		s.poisonSettings = map[int64]string{messages: "[" + strings.Join(items, ", ") + "]"}
	}
	return drillSetting("load.bad", s.poisonSettings[messages])
}

// maxPoisonShare leaves a drill enough valid messages to show that the service goes on. It bounds the texts that a drill
// can spoil, to about 90 in 200 messages.
const maxPoisonShare = 0.5

// poisonFor returns the kinds of invalid message with their shares. If the texts of the body take turns, it raises the
// share of that kind until each has had one.
func (s *Suite) poisonFor(messages int64) []profile.Bad {
	sizer := s.sizer()
	kinds := slices.Clone(sizer.poisonKinds())
	share := shareOfKind(sizer.shortestDrillMessages(), len(kinds))
	for i := range kinds {
		kinds[i].Share = share
	}
	i := slices.IndexFunc(kinds, spoilsTextsInTurn)
	if i < 0 {
		return kinds
	}
	last := len(kinds) - 1
	kinds[i], kinds[last] = kinds[last], kinds[i] // a higher share of the last kind takes no message from the others
	p := *s.Profile
	p.Seed = s.commonSeed()
	p.Load.Bad = kinds
	if len(p.Message.Versions) > 0 {
		p.Load.Aggregates.Open = sizer.openOrderCount()
	}
	most := maxPoisonShare - share*float64(last)
	for kinds[last].Share < most && len(s.unspoiledTexts(&p, messages)) > 0 {
		const growth = 1.2
		kinds[last].Share = math.Ceil(1e4*min(most, growth*kinds[last].Share)) / 1e4
	}
	return kinds
}

func spoilsTextsInTurn(b profile.Bad) bool { return b.Kind == profile.BadNULCharacter && b.Field == "" }

// unspoiledTexts returns the text fields that should take turns, and have none in the first messages of a profile.
func (s *Suite) unspoiledTexts(p *profile.Profile, messages int64) []string {
	if s.UnspoiledTexts == nil || !slices.ContainsFunc(p.Load.Bad, spoilsTextsInTurn) {
		return nil
	}
	return s.UnspoiledTexts(p, messages)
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
