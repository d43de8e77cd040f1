package child

import "syscall"

// attributes make a child exit with the thread that started it, and shield it from terminal
// signals. Ctrl-C goes to the parent, which stops its children in order.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
