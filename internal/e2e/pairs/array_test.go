package pairs

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
)

// A set has a bit for each row of features.
type set uint64

func named(name string) set {
	return 1 << slices.IndexFunc(features, func(f feature) bool { return f.name == name })
}

func (s set) has(other set) bool { return s&other == other }

func (s set) features() (chosen []feature) {
	for i, f := range features {
		if s.has(1 << i) {
			chosen = append(chosen, f)
		}
	}
	return chosen
}

func (s set) brokers() (brokers set) {
	for i, f := range features {
		if f.isBroker {
			brokers |= 1 << i
		}
	}
	return s & brokers
}

func (s set) String() string {
	var names []string
	for _, f := range s.features() {
		names = append(names, f.name)
	}
	return strings.Join(names, ",")
}

// A pair is two features together, or one without another: code may also rely on a feature that is absent.
type pair struct{ with, without set }

func (p pair) isIn(profile set) bool { return profile.has(p.with) && profile&p.without == 0 }

// allPairs returns the pairs that a profile can have.
func allPairs() (pairs []pair) {
	for i := range features {
		for j, second := range features {
			if i < j {
				pairs = append(pairs, pair{with: 1<<i | 1<<j})
			}
			if i != j && !second.isBroker {
				pairs = append(pairs, pair{with: 1 << i, without: 1 << j})
			}
		}
	}
	return slices.DeleteFunc(pairs, func(p pair) bool { return !(row{p}).isPossible() })
}

// smallestProfile returns the features that some pairs have, with those that they need.
func smallestProfile(pairs ...pair) (profile set) {
	for _, p := range pairs {
		profile |= p.with
	}
	for i, f := range slices.Backward(features) { // a feature needs only earlier ones
		if f.needs != "" && profile.has(1<<i) {
			profile |= named(f.needs)
		}
	}

	if profile.brokers() == 0 {
		profile |= named(features[0].name)
	}
	return profile
}

// A row of the covering array is the pairs that one profile is to cover.
type row []pair

func (r row) profile() set { return smallestProfile(r...) }

func (r row) isPossible() bool {
	profile := r.profile()
	hasOneBroker := bits.OnesCount64(uint64(profile.brokers())) == 1
	return hasOneBroker && !slices.ContainsFunc(r, func(p pair) bool { return !p.isIn(profile) })
}

// coveringArray puts each valid pair into one row, and returns the same rows every time. No row
// has an invalid pair, since its profile would be refused.
func coveringArray(valid, invalid []pair) (fewest []row) {
	const orders = 200 // more seldom save a row
	random := rand.New(rand.NewPCG(1, 1))
	pairs := slices.Clone(valid)
	for range orders {
		random.Shuffle(len(pairs), func(i, j int) { pairs[i], pairs[j] = pairs[j], pairs[i] })
		if rows := packFirstFit(pairs, invalid); fewest == nil || len(rows) < len(fewest) {
			fewest = rows
		}
	}
	return fewest
}

// packFirstFit puts each pair into a row whose profile has it already, or else into the first that can take it.
func packFirstFit(pairs, invalid []pair) (rows []row) {
	for _, p := range pairs {
		hasPair := func(r row) bool { return p.isIn(r.profile()) }
		canTakePair := func(r row) bool {
			longer := append(slices.Clip(r), p)
			profile := longer.profile()
			return longer.isPossible() && !slices.ContainsFunc(invalid, func(bad pair) bool { return bad.isIn(profile) })
		}

		i := slices.IndexFunc(rows, hasPair)
		if i < 0 {
			i = slices.IndexFunc(rows, canTakePair)
		}
		if i < 0 {
			rows = append(rows, row{p})
		} else {
			rows[i] = append(rows[i], p)
		}
	}
	return rows
}

// cover tries the profile of a row. A refused profile covers none of its pairs, so it is split until
// each is in a profile that is answered, or its own smallest profile is refused. It returns the latter.
func (r row) cover(isRefused func(profile set) bool) (refused []pair) {
	if !isRefused(r.profile()) {
		return nil
	}

	splits := r.splits()
	if len(splits) == 0 {
		return r
	}

	// A refusal takes no time, and an answer does. If one feature is the cause, a single answer covers all pairs without it.
	// A split by another feature may also be answered, but for fewer pairs.
	largestFirst := func(a, b split) int { return len(b.without) - len(a.without) }
	for _, s := range slices.SortedStableFunc(slices.Values(splits), largestFirst) {
		if !isRefused(s.without.profile()) {
			return s.with.cover(isRefused)
		}
	}
	return append(splits[0].with.cover(isRefused), splits[0].without.cover(isRefused)...)
}

// A split divides the pairs of a row by whether they need a feature.
type split struct{ with, without row }

// splits has a split for each feature that only some of the pairs need. If there is none, all have
// the same smallest profile.
func (r row) splits() (all []split) {
	for i := range features {
		var s split
		for _, p := range r {
			if smallestProfile(p).has(1 << i) {
				s.with = append(s.with, p)
			} else {
				s.without = append(s.without, p)
			}
		}
		if len(s.with) > 0 && len(s.without) > 0 {
			all = append(all, s)
		}
	}
	return all
}
