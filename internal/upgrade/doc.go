// Package upgrade opens stored results, answers and baselines, whichever release wrote them. It holds all that knows an earlier
// form, and brings each to today's in one step at reading, in memory. Package retired has the table of keys and measures.
//
// A release is told by the keys that it lacks. What matches the wording of a release need not follow that of later ones.
package upgrade
