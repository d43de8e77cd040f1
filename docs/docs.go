// Package docs holds the pages of this folder that the program itself shows.
package docs

import _ "embed" // a page as text

// Measurement is measurement.md: what every number means. Reports carry it, so that a definition is written in one place.
//
//go:embed reference/measurement.md
var Measurement []byte
