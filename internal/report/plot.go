package report

import (
	"math"
	"slices"
)

// plot is a chart of a few points, drawn as SVG. Both axes begin at 0, unless they are
// logarithmic.
type plot struct {
	title      string
	x, y       axis
	lines      []plotLine
	marks      []mark
	shadedFrom *float64 // the x from which the plot is shaded to its right edge; nil for no shading
}

type axis struct {
	title   string // includes the unit
	format  func(float64) string
	log     bool
	integer bool // only integers get a tick
}

type plotLine struct {
	name, colour string
	dashed       bool // marks a reference line, which has no dots
	points       []point
}

type point struct {
	x      float64
	y      *float64 // nil breaks the line
	hollow bool
}

// mark is a labelled vertical line.
type mark struct {
	x    float64
	text string
}

// plotView is a plot as answer.html draws it. Positions are percentages of its area, from the top
// left corner.
type plotView struct {
	Title, XTitle, YTitle string
	Height, Top           int // in pixels: the height of the area, and the space above it for the labels of marks
	XTicks, YTicks        []tick
	Marks                 []markView
	Shade                 *extent
	Lines                 []lineView
}

type tick struct {
	At   float64 // position on the axis, in percent
	Text string
	Zero bool // the tick for "no change", which is emphasised
}

type markView struct {
	At   float64
	Y    int // in pixels; negative, since the label is above the area
	Text string
}

// extent is a horizontal range, in percent of the width.
type extent struct{ From, Width float64 }

func extentBetween(from, to float64) *extent { return &extent{from, math.Round(100*(to-from)) / 100} }

type lineView struct {
	Name, Colour string
	Dashed       bool
	Segments     []segment
	Dots         []dot
}

type segment struct{ X1, Y1, X2, Y2 float64 }

type dot struct {
	X, Y   float64
	Hollow bool
	Text   string
}

// Sizes of a plot, in pixels.
const (
	plotHeight = 220
	markHeight = 16
)

// plotViews lays out the plots that have data.
func plotViews(plots ...plot) (out []plotView) {
	for _, p := range plots {
		if v, ok := p.layOut(); ok {
			out = append(out, v)
		}
	}
	return out
}

func (p *plot) layOut() (plotView, bool) {
	var xs, ys []float64
	measured := false
	for _, l := range p.lines {
		for _, pt := range l.points {
			xs = append(xs, pt.x)
			if p.isDrawable(pt) {
				ys = append(ys, *pt.y)
				measured = measured || !l.dashed
			}
		}
	}
	if !measured {
		return plotView{}, false
	}
	x := newScale(xs, p.x.log)
	y := newScale(ys, p.y.log)
	v := plotView{
		Title:  p.title,
		XTitle: p.x.title,
		YTitle: p.y.title,
		Height: plotHeight,
		Top:    markHeight*len(p.marks) + markHeight/2,
	}
	for _, at := range x.ticks {
		if !p.x.integer || at == math.Trunc(at) {
			v.XTicks = append(v.XTicks, tick{At: percentOf(x.position(at)), Text: p.x.format(at)})
		}
	}
	for _, at := range y.ticks {
		v.YTicks = append(v.YTicks, tick{At: percentOf(1 - y.position(at)), Text: p.y.format(at)})
	}
	for i, m := range p.marks {
		v.Marks = append(v.Marks, markView{At: percentOf(x.position(m.x)), Y: -markHeight * (i + 1), Text: m.text})
	}
	if p.shadedFrom != nil {
		v.Shade = extentBetween(percentOf(x.position(*p.shadedFrom)), 100)
	}
	for _, l := range p.lines {
		v.Lines = append(v.Lines, p.lineView(l, x, y))
	}
	return v, true
}

// maxPlotted bounds the values that are drawn, so that the arithmetic of a scale stays finite for
// any input.
const maxPlotted = 1e15

func (p *plot) isDrawable(pt point) bool {
	if pt.y == nil {
		return false
	}
	return *pt.y < maxPlotted && (!p.y.log || *pt.y > 1/maxPlotted)
}

func (p *plot) lineView(l plotLine, x, y scale) lineView {
	v := lineView{Name: l.name, Colour: l.colour, Dashed: l.dashed}
	var last *dot
	for _, pt := range l.points {
		if !p.isDrawable(pt) {
			last = nil
			continue
		}
		d := dot{percentOf(x.position(pt.x)), percentOf(1 - y.position(*pt.y)), pt.hollow, l.name + " at " + p.x.format(pt.x) + ": " + p.y.format(*pt.y)}
		if last != nil {
			v.Segments = append(v.Segments, segment{last.X, last.Y, d.X, d.Y})
		}
		last = &d
		if !l.dashed {
			v.Dots = append(v.Dots, d)
		}
	}
	return v
}

// scale maps values to an axis that begins and ends at a tick.
type scale struct {
	ticks []float64 // at least two, ascending
	log   bool
}

// maxIntervals is the maximum number of intervals on a linear axis. With more, the tick labels
// would not fit on a phone.
const maxIntervals = 5

func newScale(values []float64, log bool) scale {
	s := scale{log: log}
	highest := min(slices.Max(values), maxPlotted)
	if log {
		first := math.Floor(math.Log10(slices.Min(values)))
		for e := first; e <= max(first+1, math.Ceil(math.Log10(highest))); e++ {
			s.ticks = append(s.ticks, math.Pow(10, e))
		}
		return s
	}
	if highest < 1/maxPlotted {
		highest = 1
	}
	power := math.Pow(10, math.Floor(math.Log10(highest/maxIntervals)))
	step := 10 * power
	for _, factor := range []float64{5, 2, 1} {
		if factor*power*maxIntervals >= highest {
			step = factor * power
		}
	}
	for i := 0.0; i <= math.Ceil(highest/step); i++ {
		s.ticks = append(s.ticks, i*step)
	}
	return s
}

// position returns the position of a value on the axis, from 0 to 1.
func (s scale) position(x float64) float64 {
	low := s.ticks[0]
	high := s.ticks[len(s.ticks)-1]
	if s.log {
		return math.Log(x/low) / math.Log(high/low)
	}
	return x / high
}

// percentOf converts a share from 0 to 1 into a percentage for a position or length in a page. It
// clamps the share, and rounds to two decimals.
func percentOf(share float64) float64 { return math.Round(10000*max(0, min(1, share))) / 100 }
