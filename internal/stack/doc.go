// Package stack runs real servers on this machine for the duration of a benchmark: the brokers,
// PostgreSQL and Prometheus, either as supervised child processes on free loopback ports or under
// docker compose.
//
// It knows nothing about messages or profiles. Fault injection and the command line use it through
// Control. Choose selects the kind of stack for this machine, and Describe explains why.
//
// # Sources
//
// SourceRoot is Debian's packages, unpacked into a directory in WorkDir that is called the root (see
// package debian). Each installation adds an immutable subdirectory, called a tree, so adding a
// server does not disturb running ones. SourceHost is programs on PATH, and SourceCompose a Docker
// engine that responds to `docker info`. The first two start servers with the same code: a tree is
// searched like an entry of PATH.
//
// The first run installs what is missing. Failing with an install command instead would gain
// nothing, because every user would run it.
//
// # Process supervision
//
// Each server is the child of its own supervisor: this same binary, re-executed (child.StartServer).
// It drops root privileges, starts the server, forwards signals and reaps children. When the server
// exits, or the parent pipe that only spillway holds open is closed, it kills all its descendants.
// So it cleans up after kill -9 too. A process group is not enough, since PostgreSQL's processes
// leave it, and namespaces and cgroups need privileges that containers lack. The supervisor of a
// whole stack (Supervise) is their parent, and serves the control socket.
//
// Containers belong to the engine and outlive a killed spillway. Each project has a lock file that
// only its spillway holds; once it is free, the next start or `spillway stack down` removes the
// project.
//
// # Invariants
//
//   - A stack's data is in one directory under WorkDir, next to a lock file that spillway and every
//     server's supervisor hold. An unlocked file therefore means that nothing of that stack is
//     running, and only such leftovers are removed.
//   - Ports are below the kernel's ephemeral range. Otherwise a client that dials a stopped server
//     could get the server's port as its source port, and connect to itself.
//   - A stop requested through Control is not an Exit; every other exit of a ready server is.
//   - A run on a registered stack holds a lease (Remote.Lease), which is exclusive if it disrupts a
//     server.
//   - A picked source or a specified root is used or fails, without fallback: other servers would
//     give different measurements.
//   - Nothing is written outside CacheDir and WorkDir, apart from the small files of LockMachine.
//   - Secrets never appear in process arguments: passwords are in files that only their server can
//     read.
package stack
