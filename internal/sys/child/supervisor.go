package child

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// supervisorRole is also the name in process listings, which `pkill supervisor` must not match.
const supervisorRole Role = "keeper"

// A supervisor reads a request from its parent pipe, whose write end only spillway holds. It
// reports the errno of the start, and later the wait status. That of a server also inherits a lock.
const parentPipeFD, reportFD, lockFD = 3, 4, 5

// request tells a supervisor what to run.
type request struct {
	Program Program
	Server  *Server // nil unless it comes from StartServer
}

// IsSupervisor reports whether this process was started as the supervisor of a Tree.
func IsSupervisor() bool { return supervisorRole.IsCurrent() }

// RunSupervisor is the main function of a Tree's supervisor, and returns its exit code. If the
// program is a server, it calls afterServer in the server's directory once every process is gone.
func RunSupervisor(afterServer func()) int {
	runtime.LockOSThread() // Linux sends the parent-death signal when the thread that started the program exits
	syscall.CloseOnExec(parentPipeFD)
	syscall.CloseOnExec(reportFD)
	parentPipe := os.NewFile(parentPipeFD, "parent pipe")
	report := gob.NewEncoder(os.NewFile(reportFD, "report"))
	var r request
	err := gob.NewDecoder(parentPipe).Decode(&r)
	if err != nil {
		return 1
	}
	_ = os.WriteFile("/proc/self/comm", []byte(supervisorRole), 0) // so that `killall -9 spillway` spares it; only Linux has the file
	attributes := adoptOrphans()
	var pid int
	var terminating atomic.Bool
	if r.Server == nil {
		pid, err = r.Program.start(attributes, &terminating)
	} else {
		pid, err = r.Server.start(r.Program, attributes)
		if err != nil {
			fmt.Fprintf(os.Stderr, "spillway stack: %v\n", err)
			return exitNotStarted
		}
		defer afterServer()
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	_ = report.Encode(errno) // if spillway has died, the parent pipe is closed too
	if err != nil {
		return 1
	}
	// A wrapper that dies of SIGTERM must not cut short the shutdown of the program behind it.
	spare := func(status syscall.WaitStatus) bool {
		return terminating.Load() || (r.Program.MayDaemonize && status == 0)
	}
	_ = report.Encode(reap(pid, parentPipe, spare))
	return 0
}

// start runs in the supervisor, and starts the program in a new process group. The first SIGTERM
// sets terminating, and goes to every descendant.
func (p Program) start(attributes *syscall.SysProcAttr, terminating *atomic.Bool) (pid int, err error) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	attributes.Setpgid = true
	pid, err = p.forkExec(attributes)
	go func() {
		<-signals
		terminating.Store(true)
		terminateDescendants()
	}()
	return pid, err
}

func (p Program) forkExec(attributes *syscall.SysProcAttr) (pid int, err error) {
	return syscall.ForkExec(p.Path, p.Args, &syscall.ProcAttr{Dir: p.Dir, Env: p.Env, Files: []uintptr{0, 1, 2}, Sys: attributes})
}

// reap is the main loop of a supervisor, which has called adoptOrphans and started first as
// the leader of a process group. It returns when no descendant is left. It kills them all when the
// parent pipe closes, or when first exits and spare returns false. The status is that of first, or
// that of the last process if first succeeded and the others were spared.
func reap(first int, parentPipe io.Reader, spare func(syscall.WaitStatus) bool) (result syscall.WaitStatus) {
	killAll := func() {
		for tick := time.Tick(10 * statePoll); ; <-tick { // until the supervisor exits, since a listing may miss a new process
			killDescendants(os.Getpid())
		}
	}
	go func() {
		_, _ = io.Copy(io.Discard, parentPipe) // returns when spillway closes it or dies
		killAll()
	}()
	if runtime.GOOS != "linux" { // orphans are not adopted
		defer func() { _ = syscall.Kill(-first, syscall.SIGKILL) }() // the group may be empty
	}
	for daemonized := false; ; {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.ECHILD):
			return result
		case daemonized && err == nil:
			result = status
		case pid == first:
			result = status
			if spare(status) {
				daemonized = status == 0
			} else {
				go killAll()
			}
		}
	}
}

// forwardTimeout bounds the wait for a process to pass SIGTERM on, since it may just be busy.
const forwardTimeout = time.Second

// terminateDescendants sends SIGTERM to every descendant, since a wrapper may not pass it on. One
// that does would cause a second signal, which many programs take as the order to exit at once. So
// the children of a process stay stopped until it has reacted, and the kernel merges the signals.
func terminateDescendants() {
	self := os.Getpid()
	_ = freeze(self, held) // a process that still runs gets the signal as well
	all := SignalDescendants(self, syscall.SIGTERM)
	// In another session, a group with a stopped process gets SIGHUP if its parent exits.
	for _, pid := range slices.Backward(all) {
		if session, _ := unix.Getsid(pid); session != self {
			_ = syscall.Kill(pid, syscall.SIGCONT) // the process may have exited
		}
	}
	for _, pid := range all {
		isParent := len(children(pid)) > 0
		if syscall.Kill(pid, syscall.SIGCONT) == nil && isParent {
			poll(forwardTimeout, func() bool { return allIn(idle, pid) })
		}
	}
}
