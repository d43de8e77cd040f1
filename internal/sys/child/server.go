package child

import (
	"cmp"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// Server identifies a program that StartServer runs.
type Server struct {
	Name     string // appears in process listings
	UID, GID int    // the account to switch to under root; supplementary groups are dropped
}

const (
	// exitNotStarted distinguishes a failure of the supervisor from one of the server.
	exitNotStarted = 70
	// maxOpenFiles is a server's limit on open files: enough for thousands of connections, and small
	// enough that Erlang's tables stay cheap.
	maxOpenFiles = 65536
)

// StartServer is StartTree for a server, which runs without root privileges in a session of its own.
// The first of program.Args is its absolute path, and it inherits no environment. The supervisor holds
// lock open until it exits. If it cannot start the server, it writes the reason to log, and Wait fails.
func StartServer(program Program, server Server, log, lock *os.File) (*Tree, error) {
	cmd, err := supervisorRole.Command()
	if err != nil {
		return nil, err
	}
	cmd.Args = []string{string(supervisorRole), server.Name}
	cmd.Env = []string{supervisorRole.variable() + "=1"}
	cmd.ExtraFiles = []*os.File{lock}
	program.Path = program.Args[0]
	return startSupervisor(cmd, request{Program: program, Server: &server}, log)
}

// start runs in the supervisor. It gives that process the account and the limits that the server
// inherits, starts the server, and forwards signals to it.
func (s *Server) start(program Program, attributes *syscall.SysProcAttr) (pid int, err error) {
	signals := make(chan os.Signal, 64) // the buffer holds more than a user can send before the first is forwarded
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGCONT)
	syscall.CloseOnExec(lockFD)
	syscall.Umask(0o077)
	limitOpenFiles()
	if os.Geteuid() == 0 {
		if err := cmp.Or(syscall.Setgroups(nil), syscall.Setgid(s.GID), syscall.Setuid(s.UID)); err != nil {
			return 0, fmt.Errorf("switch to user %d, since PostgreSQL refuses root: %w; run spillway as an ordinary user", s.UID, err)
		}
	}
	if err := os.Chdir(program.Dir); err != nil {
		return 0, err
	}
	attributes.Setsid = true
	pid, err = program.forkExec(attributes)
	if err != nil {
		return 0, fmt.Errorf("start %s: %w", program.Path, err)
	}
	go func() {
		for received := range signals {
			_ = syscall.Kill(pid, received.(syscall.Signal)) // the server may be gone already
		}
	}()
	return pid, nil
}

// limitOpenFiles sets the limit to maxOpenFiles, or as close to it as the system allows.
func limitOpenFiles() {
	var limit syscall.Rlimit
	if syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: maxOpenFiles, Max: maxOpenFiles}) != nil &&
		syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil {
		limit.Cur = min(limit.Cur, maxOpenFiles)             // Go has raised the soft limit to the maximum, but only for this process
		_ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit) // a server that runs out of files logs the problem
	}
}
