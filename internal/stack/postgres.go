package stack

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sys/unix"

	"spillway/internal/sys/child"
)

// postgres is one PostgreSQL server with default durability: fsync and synchronous_commit stay on,
// since the cost of a COMMIT is part of what is measured.
type postgres struct {
	base
	forServices bool // a run can read a service's commits, and count its statements
}

// stopSignal requests a fast shutdown, which ends sessions and flushes data without waiting for
// clients.
func (*postgres) stopSignal() syscall.Signal { return syscall.SIGINT }

func (p *postgres) prepare(ports []int) error {
	p.ports = ports
	if p.initialised() {
		return nil
	}
	return p.write("password", p.password+"\n")
}

// initialised reports whether the database cluster exists. It is never partial, because a stack
// whose initdb failed is discarded.
func (p *postgres) initialised() bool { return exists(p.data.path(PostgreSQL, "data", "PG_VERSION")) }

// cLocale selects a locale that exists everywhere. With an invalid locale, PostgreSQL refuses to
// start on macOS.
var cLocale = []string{"LC_ALL=C"}

// initdbScript is a shell script that runs the initdb command in its arguments at low priority. If
// initdb has --set (PostgreSQL 16 and later), the script keeps it from using /dev/shm, as spec does
// for the server.
const initdbScript = `"$1" --help | grep -q -e --set && set -- "$@" --set=dynamic_shared_memory_type=mmap
exec nice "$@"`

// setup creates the database cluster. It runs at low priority to leave the CPU to RabbitMQ, which
// takes three times as long to start. The C locale keeps sorting independent of the machine.
func (p *postgres) setup() (child.Program, bool) {
	if p.initialised() {
		return child.Program{}, false
	}
	return p.command(cLocale, "/bin/sh", "-c", initdbScript, "sh", p.programs["initdb"],
		"--pgdata=data",
		"--username="+userName,
		"--pwfile=password",
		"--auth=scram-sha-256",
		"--encoding=UTF8",
		"--locale=C",
		"--no-sync", // skips only initdb's own fsync, which would matter only if the machine crashed
	), true
}

func (p *postgres) spec() child.Program {
	return p.command(cLocale, append([]string{p.programs["postgres"],
		"-D", p.data.path(PostgreSQL, "data"),
		"-c", "listen_addresses=127.0.0.1",
		"-c", "port=" + strconv.Itoa(p.ports[0]),
		"-c", "unix_socket_directories=",
		"-c", "dynamic_shared_memory_type=mmap", // uses files in the data directory, so that a killed server leaves nothing in /dev/shm
		"-c", "max_connections=400", // pools for a few hundred workers, the audit, and abandoned logins still in progress
		"-c", "max_wal_senders=64", "-c", "max_replication_slots=64", // one for each run of a user's service
		"-c", "max_slot_wal_keep_size=8GB", // a killed run may leave its slot
		"-c", "password_encryption=scram-sha-256",
		"-c", "cluster_name=spillway-" + p.data.id,
		"-c", "logging_collector=off",
		"-c", "log_line_prefix=%m [%p] %q[%a] %u@%d ", // so that a run finds the errors of its own service
	}, p.serviceSettings()...)...)
}

// serviceSettings returns the arguments for runs of a user's service. A server does not start without a
// library that it is told to preload, and some distributions package pg_stat_statements separately.
func (p *postgres) serviceSettings() []string {
	if !p.forServices {
		return []string{"-c", "wal_level=replica"}
	}
	settings := []string{"-c", "wal_level=logical"}
	if hasModule(p.programs["postgres"], "pg_stat_statements") {
		// The entries of dropped databases stay until the server is full.
		settings = append(settings, "-c", "shared_preload_libraries=pg_stat_statements", "-c", "pg_stat_statements.max=20000")
	}
	return settings
}

// hasModule reports whether a module is installed with the server at a path: next to its directory bin, in
// one of the usual places.
func hasModule(server, name string) bool {
	server, err := filepath.EvalSymlinks(server)
	return err == nil && slices.ContainsFunc([]string{"lib", "lib/postgresql", "lib64/pgsql"}, func(dir string) bool {
		module := filepath.Join(server, "..", "..", dir, name)
		return exists(module+".so") || exists(module+".dylib")
	})
}

// setStandby sets synchronous_standby_names, which takes effect within moments.
func setStandby(ctx context.Context, uri, name string) error {
	connection, err := pgx.Connect(ctx, uri)
	if err != nil {
		return err
	}
	defer connection.Close(ctx)
	if _, err = connection.Exec(ctx, "alter system set synchronous_standby_names = '"+name+"'"); err == nil {
		_, err = connection.Exec(ctx, "select pg_reload_conf()")
	}
	return err
}

// FreeSharedMemory removes the System V shared memory that a killed PostgreSQL left behind. Every
// server's supervisor calls it in the server's directory; for other servers it does nothing. The
// seventh line of PostgreSQL's lock file has the segment's key and id (pidfile.h).
func FreeSharedMemory() {
	const lockFile = "data/postmaster.pid"
	text, _ := os.ReadFile(lockFile) // a clean shutdown removes it
	var key, id int
	if lines := strings.Split(string(text), "\n"); len(lines) > 6 {
		if _, err := fmt.Sscan(lines[6], &key, &id); err == nil {
			_, _ = unix.SysvShmCtl(id, unix.IPC_RMID, nil) // the segment may be gone already
		}
		_ = os.Remove(lockFile) // another process could get the PID in the file, which would block the next start
	}
}
