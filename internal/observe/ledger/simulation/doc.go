// Package simulation checks the ledger against small random simulations whose ground truth is known.
// They cover every publish outcome, republishing, workers that fail and die, retries, parking,
// redrives, snapshots at any instant, and external consumers that report little. The package
// contains only tests.
package simulation
