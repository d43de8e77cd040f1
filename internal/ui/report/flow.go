package report

import (
	"fmt"

	"spillway/internal/result"
)

// fate is what became of some of the messages.
type fate struct {
	Name   string
	Count  int64
	Colour string // of page.css
	Bad    bool   // above 0 this is what nobody wants
}

// fates cuts the offered messages into what became of them: each is in exactly one. Those that must be seen to be zero are
// always there, where they are known.
func fates(m *result.Messages) []fate {
	all := []fate{
		{Name: "applied to the database", Count: m.Applied, Colour: "teal"},
		{Name: "settled, effects unknown", Count: m.Settled, Colour: "sky"},
		{Name: "refused by the business", Count: m.Refused, Colour: "sky"},
		{Name: "let be by the workers", Count: m.Ignored, Colour: "sky"},
		{Name: "parked", Count: m.Parked, Colour: "purple"},
		{Name: "still queued at the end", Count: m.QueuedAtEnd, Colour: "blue"},
		{Name: "expired in parking", Count: m.Expired, Colour: "purple"},
		{Name: "lost", Count: m.Lost, Colour: "bad", Bad: true},
		{Name: "not audited, perhaps lost", Count: m.NotAudited, Colour: "orange", Bad: true},
	}
	rest := m.Offered
	for _, f := range all {
		rest -= f.Count
	}
	all = append(all, fate{Name: "never taken by the broker", Count: max(rest, 0), Colour: "grey"})
	checked := m.Settled == 0
	always := map[string]bool{"applied to the database": checked, "parked": true, "lost": checked}
	var out []fate
	for _, f := range all {
		if f.Count > 0 || always[f.Name] {
			out = append(out, f)
		}
	}
	return out
}

// Sizes of the picture in pixels. Its bands stretch with the page, its texts do not.
const (
	flowMin   = 34  // height of a row, which holds two lines of text
	flowSpan  = 130 // height that all messages together add to their rows
	flowThin  = 2   // of a band that would be thinner, so that one message of a million is seen
	flowWidth = 100 // of the bands' own coordinates
)

// band is a fate as it is drawn: a band from the bar of all messages to its row.
type band struct {
	fate
	Count, Share string
	Path         string // of the band; "" for none
	Y            int    // the middle of its row
}

// flow is the account as a picture.
type flow struct {
	Offered string
	Height  int
	Bar     int // height of the bar of all messages
	Top     int // where it begins
	Bands   []band
	Words   string // the same in words, for those who do not see it
}

func flowOf(m *result.Messages) flow {
	f := flow{Offered: count(m.Offered), Words: count(m.Offered) + " messages offered"}
	all := fates(m)
	thickness := make([]int, len(all))
	for i, fate := range all {
		thickness[i] = thick(fate.Count, m.Offered)
		f.Bar += thickness[i]
		f.Height += max(flowMin, thickness[i]+flowMin/4)
	}
	f.Top = (f.Height - f.Bar) / 2
	from, row := f.Top, 0
	for i, fate := range all {
		height := max(flowMin, thickness[i]+flowMin/4)
		middle := row + height/2
		r := band{fate: fate, Count: count(fate.Count), Y: middle}
		if thickness[i] > 0 {
			r.Share = percent(fate.Count, m.Offered)
			r.Path = outline(from, middle-thickness[i]/2, thickness[i])
		}
		f.Bands = append(f.Bands, r)
		f.Words += fmt.Sprintf(", %s %s", r.Count, fate.Name)
		from += thickness[i]
		row += height
	}
	return f
}

func thick(n, of int64) int {
	if n == 0 || of == 0 {
		return 0
	}
	return max(flowThin, int(float64(n)/float64(of)*flowSpan))
}

// outline returns the outline of a band: two curves that leave and arrive level.
func outline(from, to, thickness int) string {
	const half = flowWidth / 2
	return fmt.Sprintf("M0 %dC%d %d %d %d %d %dV%dC%d %d %d %d 0 %dZ", from, half, from, half, to, flowWidth, to,
		to+thickness, half, to+thickness, half, from+thickness, from+thickness)
}

func count(n int64) string { return result.ValueText("", float64(n)) }

// percent never rounds a part to nothing or to all.
func percent(n, of int64) string {
	share := float64(n) / float64(of) * 100
	switch {
	case n == of:
		return "100 %"
	case share < 0.1:
		return "< 0.1 %"
	case share > 99.9:
		return "> 99.9 %"
	default:
		return fmt.Sprintf("%.1f %%", share)
	}
}
