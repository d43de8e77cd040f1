//go:build !linux

package host

// readSchedStats returns an unknown value: only Linux reports how long threads wait for a CPU.
func readSchedStats() schedStats { return schedStats{} }
