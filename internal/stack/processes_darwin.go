package stack

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// adoptOrphans only returns the attributes for the server's process. macOS can neither adopt
// orphans (subreapers) nor send a parent-death signal. So if a server dies, its children must
// notice that and exit by themselves, as those of PostgreSQL and Erlang do.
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
