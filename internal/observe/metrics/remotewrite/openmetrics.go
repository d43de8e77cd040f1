package remotewrite

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// WriteOpenMetrics writes the samples of runs for "promtool tsdb create-blocks-from openmetrics".
// They are those that Push sends, without stale markers, which the format cannot express. Series
// have no type, since promtool stores none.
func WriteOpenMetrics(w io.Writer, runs ...*Run) error {
	type timed struct {
		track
		times []int64
	}
	var tracks []timed
	for _, r := range runs {
		for _, t := range r.tracks {
			tracks = append(tracks, timed{t, r.times})
		}
	}
	slices.SortStableFunc(tracks, func(a, b timed) int { return strings.Compare(a.series.name, b.series.name) }) // a family must be contiguous
	out := bufio.NewWriter(w)
	for _, t := range tracks {
		name := t.series.String()
		for i, at := range t.times {
			if !t.has(i) {
				continue
			}
			// The timestamp gets an extra tenth of a millisecond. promtool multiplies it by 1000
			// and truncates, so a floating-point error could otherwise move it back by 1 ms.
			if _, err := fmt.Fprintf(out, "%s %s %d.%03d1\n", name, strconv.FormatFloat(t.values[i], 'f', -1, 64), at/1000, at%1000); err != nil {
				return err
			}
		}
	}
	fmt.Fprintln(out, "# EOF")
	return out.Flush()
}

// String returns the series as OpenMetrics writes it.
func (s *series) String() string {
	pairs := make([]string, len(s.labels))
	for i, l := range s.labels {
		pairs[i] = l.name + `="` + labelEscaper.Replace(l.value) + `"`
	}
	return s.name + "{" + strings.Join(pairs, ",") + "}"
}
