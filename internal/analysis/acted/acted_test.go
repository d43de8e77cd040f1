package acted

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/profiles"
)

func TestTables_nameProfileKeys(t *testing.T) {
	t.Parallel()
	var keys []string
	for _, f := range featuresOf(profile.Recorded([]byte("{}"))) {
		keys = append(keys, strings.Fields(f.keys)...)
	}
	for _, trigger := range triggers() {
		keys = append(keys, strings.Fields(trigger.keys)...)
	}
	for _, key := range keys {
		if _, found := profile.FieldAt(key); !found {
			t.Errorf("%s is no profile key", key)
		}
	}
}

func TestTriggers_needWhatExists(t *testing.T) {
	t.Parallel()
	name := regexp.MustCompile(`(profile |fault )?([a-z_]+(?:\.[a-z_-]+)+)|profile ([a-z-]+)`)
	for _, trigger := range triggers() {
		names := name.FindAllStringSubmatch(trigger.idle.Needs, -1)
		if len(names) == 0 {
			t.Errorf("%q names no profile, fault or key", trigger.idle.Needs)
		}
		for _, found := range names {
			_, exists := profile.FieldAt(found[2])
			if found[1] == "fault " {
				exists = slices.ContainsFunc(profile.FaultKinds(), func(k profile.FaultKind) bool { return k.Name == found[2] })
			} else if found[3] != "" {
				_, err := profiles.Resolve(found[3])
				exists = err == nil
			}
			if !exists {
				t.Errorf("there is no %s", found[0])
			}
		}
	}
}
