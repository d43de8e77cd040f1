package metrics

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// maxLabelBytes bounds the total size of the user's labels on each series. With about 300 series,
// they add up to 0.6 MB to a scrape; unbounded, they could add 120 MB.
const maxLabelBytes = 2048

// labelPrefix is prepended to the names of the user's labels, so that they cannot collide with
// built-in ones.
const labelPrefix = "label_"

// settingsLabel tells runs apart in the legends of the dashboards.
const settingsLabel = labelPrefix + "settings"

// runLabels returns the run's labels: its id, profile and broker, and the user's labels. The latter are
// sanitised: an invalid character in a name becomes "_", and invalid UTF-8 in a value becomes
// U+FFFD. Names that then collide get a numeric suffix, in sorted order. Without a label "settings", the
// run's main settings take its place.
func runLabels(o Options) prometheus.Labels {
	labels := prometheus.Labels{"run_id": o.RunID, "profile": o.Profile, "broker": o.Broker}
	for _, name := range slices.Sorted(maps.Keys(o.Labels)) {
		labelName := labelPrefix + strings.Map(labelRune, name)
		labels[uniqueName(labelName, labels)] = strings.ToValidUTF8(o.Labels[name], "\uFFFD")
	}
	if _, given := labels[settingsLabel]; !given && o.Settings.Text != "" {
		labels[settingsLabel] = o.Settings.Text
	}
	return labels
}

// seriesLabels returns the labels for every series. It drops the user's longest labels until the
// rest fit in maxLabelBytes.
func seriesLabels(allLabels prometheus.Labels) prometheus.Labels {
	out := prometheus.Labels{}
	userLabelNames := []string{}
	for name, text := range allLabels {
		if strings.HasPrefix(name, labelPrefix) {
			userLabelNames = append(userLabelNames, name)
		} else {
			out[name] = text
		}
	}
	size := func(name string) int { return len(name) + len(allLabels[name]) }
	slices.SortFunc(userLabelNames, func(a, b string) int { return cmp.Or(size(a)-size(b), strings.Compare(a, b)) })
	totalBytes := 0
	for _, name := range userLabelNames {
		totalBytes += size(name)
		if totalBytes > maxLabelBytes {
			break
		}
		out[name] = allLabels[name]
	}
	return out
}

// uniqueName returns name, with a numeric suffix if it is taken.
func uniqueName(name string, taken prometheus.Labels) string {
	candidate := name
	for n := 2; ; n++ {
		if _, used := taken[candidate]; !used {
			return candidate
		}
		candidate = fmt.Sprintf("%s_%d", name, n)
	}
}

func labelRune(r rune) rune {
	isLower := 'a' <= r && r <= 'z'
	isUpper := 'A' <= r && r <= 'Z'
	isDigit := '0' <= r && r <= '9'
	if isLower || isUpper || isDigit {
		return r
	}
	return '_'
}
