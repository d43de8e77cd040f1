//go:build !linux && !darwin

package child

import "syscall"

// adoptOrphans does nothing. Only the library packages build here, and they use process groups.
func adoptOrphans() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

func children(int) []int { return nil }

func threadStates(int) string { return "" }
