package pairs

import (
	"reflect"
	"slices"
	"testing"
)

// A mistake in the table would have all pairs of its feature refused.
func TestFeatures_areValidAloneAndWithAService(t *testing.T) {
	t.Parallel()
	for _, f := range features {
		pairs := []pair{{with: named(f.name)}}
		if f.service != "" {
			pairs = append(pairs, pair{with: named(f.name) | named(userService)})
		}

		for _, p := range pairs {
			if err := validate(t, smallestProfile(p)); err != nil {
				t.Errorf("%s: %v", smallestProfile(p), err)
			}
		}
	}
}

func TestAllPairs_hasThoseThatAProfileCanHave(t *testing.T) {
	t.Parallel()
	for p, want := range map[pair]bool{
		{with: named("classes") | named("backlog")}:            true,
		{with: named("kafka") | named("queues")}:               true,
		{with: named("classes"), without: named("backlog")}:    true,
		{with: named("backlog"), without: named("classes")}:    true,
		{with: named("kafka") | named("sqs")}:                  false,
		{with: named("priorities"), without: named("classes")}: false,
	} {
		if got := slices.Contains(allPairs(), p); got != want {
			t.Errorf("%s without %q: %v, want %v", p.with, p.without, got, want)
		}
	}
}

func TestCoveringArray_isTheSameEveryTime(t *testing.T) {
	t.Parallel()
	if first, second := coveringArray(splitByValidity(t)), coveringArray(splitByValidity(t)); !reflect.DeepEqual(first, second) {
		t.Errorf("first %v, then %v", first, second)
	}
}

func TestCover_answersEveryPairThatIsNotItselfRefused(t *testing.T) {
	t.Parallel()
	valid, invalid := splitByValidity(t)
	rows := coveringArray(valid, invalid)

	refusals := map[string]func(set) bool{
		"nothing":    func(set) bool { return false },
		"everything": func(set) bool { return true },
		"three features": func(profile set) bool {
			return profile.has(named("classes") | named("fault") | named("backlog"))
		},
	}
	for _, p := range valid {
		refusals[p.with.String()+" without "+p.without.String()] = p.isIn
	}

	for name, isRefused := range refusals {
		var answered []set
		var refused []pair
		for _, r := range rows {
			refused = append(refused, r.cover(func(profile set) bool {
				if !isRefused(profile) {
					answered = append(answered, profile)
				}
				return isRefused(profile)
			})...)
		}

		for _, p := range valid {
			isAnswered := slices.ContainsFunc(answered, p.isIn)
			isItselfRefused := slices.Contains(refused, p) && isRefused(smallestProfile(p))
			if !isAnswered && !isItselfRefused {
				t.Errorf("a command that refuses %s does not try %s without %q", name, p.with, p.without)
			}
		}
	}
}

func TestCover_needsFewAnswersIfOneFeatureIsRefused(t *testing.T) {
	t.Parallel()
	for _, r := range coveringArray(splitByValidity(t)) {
		for _, f := range features {
			answered := map[set]bool{}
			r.cover(func(profile set) bool {
				isRefused := profile.has(named(f.name))
				if !isRefused {
					answered[profile] = true
				}
				return isRefused
			})

			if len(answered) > 1 {
				t.Errorf("%s takes %d answers if %s is refused, want one at most", r.profile(), len(answered), f.name)
			}
		}
	}
}
