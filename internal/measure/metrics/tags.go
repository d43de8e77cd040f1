package metrics

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// maxTagBytes bounds the total size of the user's labels on each series. With about 300 series,
// they add up to 0.6 MB to a scrape; unbounded, they could add 120 MB.
const maxTagBytes = 2048

// tagPrefix is prepended to the names of the user's labels, so that they cannot collide with
// built-in ones.
const tagPrefix = "label_"

// tags returns the run's labels: its id, profile and broker, and the user's labels. The latter are
// sanitised: an invalid character in a name becomes "_", and invalid UTF-8 in a value becomes
// U+FFFD. Names that then collide get a numeric suffix, in sorted order.
func tags(o Options) prometheus.Labels {
	all := prometheus.Labels{"run_id": o.RunID, "profile": o.Profile, "broker": o.Broker}
	for _, name := range slices.Sorted(maps.Keys(o.Labels)) {
		tag := tagPrefix + strings.Map(tagRune, name)
		all[free(tag, all)] = strings.ToValidUTF8(o.Labels[name], "\uFFFD")
	}
	return all
}

// short returns the labels for every series. It drops the user's longest labels until the rest fit
// in maxTagBytes.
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

// uniqueName returns name, with a numeric suffix if it is taken.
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
