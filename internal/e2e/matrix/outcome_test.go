// Package matrix tests spillway's verdicts. It drills a consumer that keeps its own record of the
// truth, sound and with defects, on each broker, in each way of observing, and started directly or
// by a script. The package contains only tests, of four properties:
//
//   - A sound consumer never fails, and the record confirms every failed check of a defective one.
//   - A defective consumer never passes the check concerned.
//   - Taking an observation away can only turn a result into unknown.
//   - With full observation the result is decided.
//
// The cells share the servers of SPILLWAY_TEST_*, so none of their drills stops a server.
//
// TestCommits does the same for many ways of writing to PostgreSQL: see services_test.go. TestRequests drills
// the example of a producer, and TestProducers generated ones. TestOverload runs services at the limits of each broker.
package matrix

type object = map[string]any

// outcome is what became of a cell.
type outcome struct {
	cell
	dir       string
	report    report
	found     truth
	mark, why string // mark is empty without a verdict
}
