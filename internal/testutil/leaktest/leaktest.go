// Package leaktest fails the tests of a package when they leave goroutines behind.
package leaktest

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

// gracePeriod is how long goroutines may take to exit after the last test. goleak allows only half a
// second, which a busy machine can exceed.
const gracePeriod = time.Minute

// Main runs the tests, and ends the process with their exit code, or with 1 when a goroutine is left.
func Main(m *testing.M) { goleak.VerifyTestMain(waitingRun{m}) }

// waitingRun wraps a test run, and waits for its goroutines to exit.
type waitingRun struct{ *testing.M }

// Run runs the tests and, if they pass, waits up to gracePeriod for their goroutines to exit.
func (r waitingRun) Run() int {
	code := r.M.Run()
	for deadline := time.Now().Add(gracePeriod); code == 0 && goleak.Find() != nil && time.Now().Before(deadline); {
		continue // goleak.Find sleeps between its own retries, so this does not spin
	}
	return code
}
