// Package leaktest fails the tests of a package when they leave goroutines behind.
package leaktest

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

// patience is how long goroutines may take to end after the last test. goleak alone gives them half a second, which a busy machine can take to wake
// one of them.
const patience = time.Minute

// Main runs the tests, and ends the process with their exit code, or with 1 when a goroutine is left.
func Main(m *testing.M, options ...goleak.Option) { goleak.VerifyTestMain(patient{m}, options...) }

// patient is tests that are over when none of their goroutines is left.
type patient struct{ *testing.M }

// Run implements goleak.TestingM.
func (p patient) Run() int {
	code := p.M.Run()
	for limit := time.Now().Add(patience); code == 0 && goleak.Find() != nil && time.Now().Before(limit); {
		continue // Find has waited
	}
	return code
}
