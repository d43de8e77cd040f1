//go:build !linux

package child

import "time"

// CPUTime returns 0: without cgo, only Linux reports the CPU time of another process.
func CPUTime(int) time.Duration { return 0 }

func reapedCPU(int) time.Duration { return 0 }

func isFork(int) bool { return false }

func memoryOf(int, bool) Usage { return Usage{} }

func localPortsTo(int, []int) []int { return nil }

func listens(int) bool { return false }
