package stack

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// postgres is one PostgreSQL server with default durability: fsync and synchronous_commit stay on, since the cost of a
// COMMIT is part of what is measured.
type postgres struct{ base }

// stopSignal is the fast shutdown: sessions are ended, data is written, nothing is waited for.
func (*postgres) stopSignal() syscall.Signal { return syscall.SIGINT }

func (p *postgres) prepare(ports []int) error {
	p.ports = ports
	if p.initialised() {
		return nil
	}
	return p.write("password", p.password+"\n")
}

// initialised reports whether there is a cluster. A stack whose initdb failed is thrown away, so there is no half of one.
func (p *postgres) initialised() bool { return exists(p.data.path(PostgreSQL, "data", "PG_VERSION")) }

// cLocale is valid everywhere. With an invalid one PostgreSQL refuses to start on macOS.
var cLocale = []string{"LC_ALL=C"}

// initdb runs its arguments at a low priority. From PostgreSQL 16 on it can be told to keep out of /dev/shm, as the server is.
const initdb = `"$1" --help | grep -q -e --set && set -- "$@" --set=dynamic_shared_memory_type=mmap
exec nice "$@"`

// setup makes the cluster. The C locale keeps sorting independent of the machine. RabbitMQ takes three times as long to start, so it goes first.
func (p *postgres) setup() (childSpec, bool) {
	if p.initialised() {
		return childSpec{}, false
	}
	return p.command(cLocale, "/bin/sh", "-c", initdb, "sh", p.programs["initdb"],
		"--pgdata=data",
		"--username="+userName,
		"--pwfile=password",
		"--auth=scram-sha-256",
		"--encoding=UTF8",
		"--locale=C",
		"--no-sync", // the server itself syncs; only a crash of the machine between the two could tell
	), true
}

func (p *postgres) spec() childSpec {
	return p.command(cLocale, p.programs["postgres"],
		"-D", p.data.path(PostgreSQL, "data"),
		"-c", "listen_addresses=127.0.0.1",
		"-c", "port="+strconv.Itoa(p.ports[0]),
		"-c", "unix_socket_directories=",
		"-c", "dynamic_shared_memory_type=mmap", // files in the data directory, where a killed server leaves nothing in /dev/shm
		"-c", "max_connections=400", // a pool for each of some hundred workers, room for the audit, and for logins that were given up and are still under way
		"-c", "password_encryption=scram-sha-256",
		"-c", "cluster_name=spillway-"+p.data.id,
		"-c", "logging_collector=off",
	)
}

// freeSharedMemory removes the System V segment of a PostgreSQL that was killed in the working directory, if there was one.
// The seventh line of its lock file has key and id (pidfile.h).
func freeSharedMemory() {
	const lockFile = "data/postmaster.pid"
	text, _ := os.ReadFile(lockFile) // an orderly end removes it
	var key, id int
	if lines := strings.Split(string(text), "\n"); len(lines) > 6 {
		if _, err := fmt.Sscan(lines[6], &key, &id); err == nil {
			_, _ = unix.SysvShmCtl(id, unix.IPC_RMID, nil) // it may be gone already
		}
		_ = os.Remove(lockFile) // its process id may be another program's by the next start
	}
}
