package rundoc

import (
	"cmp"
	"math"
	"slices"
)

// downsample returns the indexes of the rows to draw, in ascending order. It returns all rows if
// there are at most limit. Otherwise it keeps at most perColumn points of each column, including
// its minimum and maximum, so a one-second peak in an hour is never lost, and every drawn value was
// measured. It also keeps one row of each visible gap, so that no line is drawn across it.
//
// Points are selected by LTTB, largest triangle three buckets: S. Steinarsson, Downsampling Time
// Series for Visual Representation, University of Iceland, 2013. NaN means unknown, and LTTB never
// selects it.
func downsample(xs []float64, columns [][]float64, limit, perColumn int) []int {
	if len(xs) <= limit {
		rows := make([]int, len(xs))
		for i := range rows {
			rows[i] = i
		}
		return rows
	}
	keep := []int{0, len(xs) - 1}
	for _, ys := range columns {
		known := make([]int, 0, len(ys))
		for i, y := range ys {
			if !math.IsNaN(y) {
				known = append(known, i)
			}
		}
		if len(known) == 0 {
			continue
		}
		byValue := func(a, b int) int { return cmp.Compare(ys[a], ys[b]) }
		keep = append(keep, slices.MinFunc(known, byValue), slices.MaxFunc(known, byValue))
		gaps := gapRows(ys, 1+2*len(ys)/perColumn) // a shorter gap is ignored, so gaps use at most half of the points
		keep = append(keep, gaps...)
		keep = append(keep, lttb(xs, ys, known, perColumn-2-len(gaps))...)
	}
	slices.Sort(keep)
	return slices.Compact(keep)
}

// gapRows returns one row index for each stretch of at least minLength consecutive unknown (NaN)
// values.
func gapRows(ys []float64, minLength int) (rows []int) {
	length := 0
	for i, y := range ys {
		length++
		if !math.IsNaN(y) {
			length = 0
		}
		if length == minLength {
			rows = append(rows, i)
		}
	}
	return rows
}

// lttb selects n of the rows in known, which are those that have a value, including the first and
// last, or all of them if there are at most n. It splits the inner points into n - 2 buckets, and
// selects from each the point that forms the largest triangle with the previously selected point
// and the mean of the next bucket.
func lttb(xs, ys []float64, known []int, n int) []int {
	if len(known) <= n || n < 3 {
		return known[:min(len(known), max(n, 0))]
	}
	out := []int{known[0]}
	width := float64(len(known)-2) / float64(n-2)
	bucket := func(i int) []int { return known[1+int(float64(i)*width) : 1+int(float64(i+1)*width)] }
	for i := range n - 2 {
		next := known[len(known)-1:]
		if i < n-3 {
			next = bucket(i + 1)
		}
		nextX := meanOfRows(xs, next)
		nextY := meanOfRows(ys, next)
		last := out[len(out)-1]
		areaAt := func(row int) float64 { return doubledTriangleArea(xs[last], ys[last], xs[row], ys[row], nextX, nextY) }
		out = append(out, slices.MaxFunc(bucket(i), func(a, b int) int { return cmp.Compare(areaAt(a), areaAt(b)) }))
	}
	return append(out, known[len(known)-1])
}

func meanOfRows(values []float64, rows []int) (m float64) {
	for _, i := range rows {
		m += values[i] / float64(len(rows))
	}
	return m
}

// doubledTriangleArea returns twice the area of a triangle.
func doubledTriangleArea(ax, ay, bx, by, cx, cy float64) float64 {
	return math.Abs((ax-cx)*(by-ay) - (ax-bx)*(cy-ay))
}
