package rundoc

import (
	"fmt"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// finalState counts the messages that ended in one state.
type finalState struct {
	Name   string
	Count  int64
	Colour string // colour name from page.css
	Bad    bool   // any count above 0 is a problem
}

// finalStates partitions the offered messages by final state. It omits empty states, but a zero is
// worth showing for parked, and for applied and lost if effects were checked.
func finalStates(r *result.Result) []finalState {
	m := &r.Messages
	states := []finalState{
		{Name: "applied to the database", Count: m.Applied, Colour: "teal"},
		{Name: "settled, effects unknown", Count: m.Settled, Colour: "sky"},
		{Name: "refused by the business", Count: m.Refused, Colour: "sky"},
		{Name: "ignored by the workers", Count: m.Ignored, Colour: "sky"},
		{Name: "parked", Count: m.Parked, Colour: "purple"},
		{Name: "given up by the broker", Count: result.OrZero(m.GivenUp), Colour: "orange", Bad: true},
		{Name: "still queued at the end", Count: m.QueuedAtEnd, Colour: "blue"},
		{Name: "expired in the parking queue", Count: m.Expired, Colour: "purple"},
		{Name: "lost", Count: m.Lost, Colour: "bad", Bad: true},
		{Name: "not audited, possibly lost", Count: m.NotAudited, Colour: "orange", Bad: true},
	}
	rest := m.Offered
	for _, f := range states {
		rest -= f.Count
	}
	states = append(states, finalState{Name: "not accepted by the broker", Count: max(rest, 0), Colour: "grey"})
	showZero := map[string]bool{"applied to the database": r.Known("messages.applied"), "parked": true, "lost": r.Known("messages.lost")}
	var out []finalState
	for _, f := range states {
		if f.Count > 0 || showZero[f.Name] {
			out = append(out, f)
		}
	}
	return out
}

// Sizes of the diagram in pixels. Its bands stretch with the page; its labels do not.
const (
	rowHeightMin  = 34  // minimum height of a row, for two lines of text
	flowSpan      = 130 // total thickness of all bands
	bandHeightMin = 2   // minimum thickness, so that one message in a million is visible
	flowWidth     = 100 // width of the bands' viewBox
)

// band connects the bar of all messages to the row of one final state.
type band struct {
	finalState
	Count, Share string
	Path         string // SVG path; "" for none
	Y            int    // y of the middle of the band's row
}

// flow shows the final states of all messages as a Sankey diagram.
type flow struct {
	Height int
	Bar    int // height of the bar of all messages
	Top    int // y of the bar's top
	Bands  []band
	Words  string // text alternative for screen readers
}

func flowOf(r *result.Result) flow {
	m := &r.Messages
	f := flow{Words: format.Count(m.Offered) + " messages offered"}
	states := finalStates(r)
	thickness := make([]int, len(states))
	for i, state := range states {
		thickness[i] = bandHeight(state.Count, m.Offered)
		f.Bar += thickness[i]
		f.Height += max(rowHeightMin, thickness[i]+rowHeightMin/4)
	}
	f.Top = (f.Height - f.Bar) / 2
	barY := f.Top
	rowY := 0
	for i, state := range states {
		height := max(rowHeightMin, thickness[i]+rowHeightMin/4)
		middle := rowY + height/2
		r := band{finalState: state, Count: format.Count(state.Count), Y: middle}
		if thickness[i] > 0 {
			r.Share = format.Share(float64(state.Count) / float64(m.Offered))
			r.Path = bandPath(barY, middle-thickness[i]/2, thickness[i])
		}
		f.Bands = append(f.Bands, r)
		f.Words += fmt.Sprintf(", %s %s", r.Count, state.Name)
		barY += thickness[i]
		rowY += height
	}
	return f
}

func bandHeight(n, total int64) int {
	if n == 0 || total == 0 {
		return 0
	}
	return max(bandHeightMin, int(float64(n)/float64(total)*flowSpan))
}

// bandPath returns the SVG path of a band: two curves with horizontal ends. Its upper edge runs from
// leftY to rightY.
func bandPath(leftY, rightY, thickness int) string {
	const half = flowWidth / 2
	return fmt.Sprintf("M0 %dC%d %d %d %d %d %dV%dC%d %d %d %d 0 %dZ", leftY, half, leftY, half, rightY, flowWidth, rightY,
		rightY+thickness, half, rightY+thickness, half, leftY+thickness, leftY+thickness)
}
