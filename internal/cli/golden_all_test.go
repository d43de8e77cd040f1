//go:build all

package cli

import "testing"

// longGoldenCases take seconds each to simulate.
var longGoldenCases = []goldenCase{
	{"retries-screen", storedRetries, ""},
	{"retries-verbose", storedRetries + " --verbose", ""},
	{"retries-json", storedRetries + " --json", ""},
}

func TestGolden_longSimulations(t *testing.T) {
	t.Parallel()
	checkGolden(t, longGoldenCases)
}
