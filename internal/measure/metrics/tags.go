package metrics

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// maxTagBytes bounds the names and texts of a run's own labels on every series. There are some 300 series, so a scrape has up to 0.6 MB of
// them; without a bound it could have 120.
const maxTagBytes = 2048

// tagPrefix begins the names of the labels that a run was given, so that none can take the place of one of ours.
const tagPrefix = "label_"

// tags returns the labels of the run: its id, its profile, its broker, and what it was labelled with. The texts are a
// person's: what Prometheus does not take in a name becomes "_", and in a value the sign for what is no text. Two names that
// become one are told apart by a number, in the order of the names.
func tags(o Options) prometheus.Labels {
	all := prometheus.Labels{"run_id": o.RunID, "profile": o.Profile, "broker": o.Broker}
	for _, name := range slices.Sorted(maps.Keys(o.Labels)) {
		tag := tagPrefix + strings.Map(tagRune, name)
		all[free(tag, all)] = strings.ToValidUTF8(o.Labels[name], "\uFFFD")
	}
	return all
}

// short returns the tags that every series has: without those labels of the run that are too long together, the longest left out first.
func short(all prometheus.Labels) prometheus.Labels {
	out, own := prometheus.Labels{}, []string{}
	for name, text := range all {
		if strings.HasPrefix(name, tagPrefix) {
			own = append(own, name)
		} else {
			out[name] = text
		}
	}
	size := func(name string) int { return len(name) + len(all[name]) }
	slices.SortFunc(own, func(a, b string) int { return cmp.Or(size(a)-size(b), strings.Compare(a, b)) })
	sum := 0
	for _, name := range own {
		if sum += size(name); sum > maxTagBytes {
			break
		}
		out[name] = all[name]
	}
	return out
}

// free returns the name, with a number behind it where it is taken.
func free(name string, taken prometheus.Labels) string {
	free := name
	for n := 2; ; n++ {
		if _, used := taken[free]; !used {
			return free
		}
		free = fmt.Sprintf("%s_%d", name, n)
	}
}

func tagRune(r rune) rune {
	if r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
		return r
	}
	return '_'
}
