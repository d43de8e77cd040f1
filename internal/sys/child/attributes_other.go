//go:build !linux

package child

import "syscall"

// attributes shield a child from terminal signals. Ctrl-C goes to the parent, which stops its
// children in order.
func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
