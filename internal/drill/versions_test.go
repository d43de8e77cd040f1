package drill

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/validate/trial"
	"spillway/loadgen/publish"
)

func suiteWithTypes(t *testing.T, types int, changes ...string) testSuite {
	t.Helper()
	suite := newSuite(t, append(changes, "message.versions=["+strings.Repeat("{},", types-1)+"{}]")...)
	suite.HasJSONText = true
	return suite
}

// factoryOf returns the factory of a drill, and its number of messages.
func factoryOf(p *profile.Profile) (*publish.Factory, int64) {
	a := p.Load.Aggregates
	f := &publish.Factory{Seed: p.Seed, Versions: a.Versions, Open: a.Open, Reorder: a.Reorder, SpoilsOrders: true}
	for _, bad := range p.Load.Bad {
		f.Bad = append(f.Bad, publish.Bad{Kind: bad.Kind, Share: bad.Share})
	}
	return f, int64(p.Load.Rate * p.Load.Duration.Seconds())
}

func TestPoisonMessage_spoilsEachType(t *testing.T) {
	t.Parallel()
	for types := 2; types <= 10; types++ {
		for _, rate := range []string{"load.rate=1", "load.rate=3000"} {
			p, _ := suiteWithTypes(t, types, rate).derive(t, trial.PoisonMessage)
			f, messages := factoryOf(p)
			firstInvalid := map[string]bool{}
			spoiled := map[int64]bool{}
			for seq := range messages {
				order, version := f.Event(seq)
				kind := f.BadKind(seq)
				switch {
				case kind == "" && spoiled[order]:
					t.Errorf("%d types, %s: the valid message %d follows an invalid one", types, rate, seq)
				case kind != "" && !spoiled[order]:
					firstInvalid[fmt.Sprint(kind, version)] = true
					spoiled[order] = true
				}
			}
			if len(firstInvalid) != 2*types {
				t.Errorf("%d types, %s: orders turn invalid only at %v", types, rate, firstInvalid)
			}
		}
	}
}

func TestReordering_takesTheLengthOfTheList(t *testing.T) {
	t.Parallel()
	for types, want := range map[int]string{2: "[2 1]", 3: "[1 3 2]", 7: "[1 2 3 4 5 7 6]", 13: "[1 2 3 4 5 6 7 8 9 10 11 13 12]"} {
		p, _ := suiteWithTypes(t, types, "service.done.versions=v").derive(t, trial.Reordering)
		f, messages := factoryOf(p)
		versions := map[int64][]int64{}
		for seq := range messages {
			order, version := f.Event(seq)
			versions[order] = append(versions[order], version)
		}
		if first, last := fmt.Sprint(versions[0]), fmt.Sprint(versions[int64(len(versions)-1)]); first != want || last != want {
			t.Errorf("%d types: the first order gets %s, the last %s", types, first, last)
		}
	}
}
