package sweep

import (
	"strings"

	"spillway/internal/profile"
)

const (
	Finalist  = finalist
	KeyTiers  = keyTiers
	OwnMemory = ownMemoryPath
	Settled   = settledPath
)

func Cheaper(r *Report, a, b int) Tie { return r.grid().cheaperCell(a, b) }

// TableKeys returns the keys that the features of p and the triggers name.
func TableKeys(p *profile.Profile) (keys []string) {
	for _, f := range featuresOf(p) {
		keys = append(keys, strings.Fields(f.keys)...)
	}
	for _, t := range triggers() {
		keys = append(keys, strings.Fields(t.keys)...)
	}
	return keys
}
