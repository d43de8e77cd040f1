package child

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// adoptOrphans does nothing: macOS has neither subreapers nor a parent-death signal. An orphan is
// found only while it stays in its process group.
func adoptOrphans() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// children includes the orphans in the process group that pid leads.
func children(pid int) (all []int) {
	table, _ := unix.SysctlKinfoProcSlice("kern.proc.all") // every user may read it
	for i := range table {
		p, parent, group := int(table[i].Proc.P_pid), int(table[i].Eproc.Ppid), int(table[i].Eproc.Pgid)
		isOrphanInGroup := parent == 1 && group == pid && p != pid
		if parent == pid || isOrphanInGroup {
			all = append(all, p)
		}
	}
	return all
}

// threadStates returns one letter for the whole process. macOS does not tell a running process
// from a sleeping one here.
func threadStates(pid int) string {
	const stop, zombie = 4, 5 // SSTOP and SZOMB in sys/proc.h
	if info, err := unix.SysctlKinfoProc("kern.proc.pid", pid); err == nil && info.Proc.P_stat != stop && info.Proc.P_stat != zombie {
		return "S"
	}
	return "T"
}
