package document

import (
	"math"
	"slices"
)

// Plot is a chart of a few points. Both axes begin at 0, unless they are logarithmic. One without a point is not shown.
type Plot struct {
	Title      string
	X, Y       Axis
	Lines      []Line
	Marks      []Mark
	ShadedFrom *float64 // the x from which the plot is shaded to its right edge; nil for no shading
}

// Axis is a side of a Plot.
type Axis struct {
	Title     string // includes the unit
	Format    func(float64) string
	IsLog     bool
	IsInteger bool // only integers get a tick
}

// Line is a series of a Plot.
type Line struct {
	Name     string
	Colour   Colour
	IsDashed bool // marks a reference line, which has no dots
	Points   []Point
}

// Colour is that of a series. It means the same on every page; see package web.
type Colour string

// The colours.
const (
	Grey   Colour = "grey"
	Blue   Colour = "blue"
	Teal   Colour = "teal"
	Orange Colour = "orange"
	Purple Colour = "purple"
	Sky    Colour = "sky"
)

// Point is a dot of a Line.
type Point struct {
	X        float64
	Y        *float64 // nil breaks the line
	IsHollow bool
}

// Mark is a labelled vertical line.
type Mark struct {
	X    float64
	Text string
}

func (p Plot) isEmpty() bool {
	return !slices.ContainsFunc(p.Lines, func(l Line) bool { return !l.IsDashed && slices.ContainsFunc(l.Points, p.isDrawable) })
}

func (Plot) template() string { return "plots" }

// plotView is a plot as charts.html draws it. Positions are percentages of its area, from the top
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

func (p Plot) layOut() plotView {
	var xs, ys []float64
	for _, l := range p.Lines {
		for _, pt := range l.Points {
			xs = append(xs, pt.X)
			if p.isDrawable(pt) {
				ys = append(ys, *pt.Y)
			}
		}
	}

	x := newScale(xs, p.X.IsLog)
	y := newScale(ys, p.Y.IsLog)
	v := plotView{
		Title:  p.Title,
		XTitle: p.X.Title,
		YTitle: p.Y.Title,
		Height: plotHeight,
		Top:    markHeight*len(p.Marks) + markHeight/2,
	}
	for _, at := range x.ticks {
		if !p.X.IsInteger || at == math.Trunc(at) {
			v.XTicks = append(v.XTicks, tick{At: percentOf(x.position(at)), Text: p.X.Format(at)})
		}
	}
	for _, at := range y.ticks {
		v.YTicks = append(v.YTicks, tick{At: percentOf(1 - y.position(at)), Text: p.Y.Format(at)})
	}
	for i, m := range p.Marks {
		v.Marks = append(v.Marks, markView{At: percentOf(x.position(m.X)), Y: -markHeight * (i + 1), Text: m.Text})
	}
	if p.ShadedFrom != nil {
		v.Shade = extentBetween(percentOf(x.position(*p.ShadedFrom)), 100)
	}
	for _, l := range p.Lines {
		v.Lines = append(v.Lines, p.lineView(l, x, y))
	}
	return v
}

// maxPlotted bounds the values that are drawn, so that the arithmetic of a scale stays finite for
// any input.
const maxPlotted = 1e15

func (p Plot) isDrawable(pt Point) bool {
	if pt.Y == nil {
		return false
	}
	return *pt.Y < maxPlotted && (!p.Y.IsLog || *pt.Y > 1/maxPlotted)
}

func (p Plot) lineView(l Line, x, y scale) lineView {
	v := lineView{Name: l.Name, Colour: string(l.Colour), Dashed: l.IsDashed}
	var last *dot
	for _, pt := range l.Points {
		if !p.isDrawable(pt) {
			last = nil
			continue
		}
		d := dot{percentOf(x.position(pt.X)), percentOf(1 - y.position(*pt.Y)), pt.IsHollow, l.Name + " at " + p.X.Format(pt.X) + ": " + p.Y.Format(*pt.Y)}
		if last != nil {
			v.Segments = append(v.Segments, segment{last.X, last.Y, d.X, d.Y})
		}
		last = &d
		if !l.IsDashed {
			v.Dots = append(v.Dots, d)
		}
	}
	return v
}
