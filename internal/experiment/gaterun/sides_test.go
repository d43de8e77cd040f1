package gaterun

import (
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/testutil/must"
)

func TestSides_keepADrainThatTheUserHasSet(t *testing.T) {
	t.Parallel()
	const usual = "drain: {timeout: 60s}\n"
	for name, row := range map[string]struct {
		text                string
		sets                []string
		isStored, isDefault bool
	}{
		"not set":                  {isDefault: true},
		"set to the default value": {text: usual},
		"stored":                   {text: usual, isStored: true, isDefault: true},
		"stored, and set":          {text: usual, isStored: true, sets: []string{"drain.timeout=60s"}},
		"stored, with another":     {text: "drain: {timeout: 5s}\n", isStored: true},
	} {
		in := Input{
			Loader:  &loader.Loader{Notify: func(string) {}},
			Profile: "-", Stdin: strings.NewReader("name: gated\nload: {rate: 10, duration: 10s}\n" + row.text),
			Overrides: loader.Overrides{Sets: row.sets},
		}
		p, setsDrain, err := in.loadCandidate(row.isStored)
		must.Do(t, err)
		if got := (Sides{setsDrain: setsDrain}).hasDefaultDrain(p); got != row.isDefault {
			t.Errorf("%s: the drain is the default: %v", name, got)
		}
	}
}
