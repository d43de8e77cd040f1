package table

import (
	"spillway/internal/analysis/search"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// ClassHeads returns the headers of the columns for the objectives of classes in a search.
func ClassHeads(points []search.RatePoint) (heads []string) {
	for _, path := range search.ClassPaths(points) {
		heads = append(heads, words.ClassColumnName(path))
	}
	return heads
}

// ClassCells returns the cells below ClassHeads for one of the points.
func ClassCells(points []search.RatePoint, p search.RatePoint, missing string) (cells []string) {
	for _, path := range search.ClassPaths(points) {
		cells = append(cells, Or(missing, p.OfClasses[path], func(x float64) string { return result.ValueText(path, x) }))
	}
	return cells
}
