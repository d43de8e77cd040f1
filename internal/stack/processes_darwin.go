package stack

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// adoptOrphans returns the attributes of a server. macOS has neither subreapers nor a parent-death
// signal: the children of a server that dies by itself are left to notice that, as those of
// PostgreSQL and Erlang do.
func adoptOrphans() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

func children(pid int) (all []int) {
	table, _ := unix.SysctlKinfoProcSlice("kern.proc.all") // every user may read it
	for i := range table {
		if int(table[i].Eproc.Ppid) == pid {
			all = append(all, int(table[i].Proc.P_pid))
		}
	}
	return all
}

// running reports whether the process has neither stopped nor ended.
func running(pid int) bool {
	const stopped, zombie = 4, 5 // SSTOP and SZOMB in sys/proc.h
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	return err == nil && info.Proc.P_stat != stopped && info.Proc.P_stat != zombie
}
