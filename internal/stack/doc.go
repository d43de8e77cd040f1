// Package stack runs real servers on this machine for the length of a benchmark: RabbitMQ, PostgreSQL and Prometheus as
// supervised children on free loopback ports, or the same set under docker compose.
//
// It knows nothing of messages or profiles. internal/fault and the command line use it through Control; Choose says which
// kind of stack serves this machine, and Describe says why.
//
// # Where servers come from
//
// SourceRoot is Debian's packages, unpacked into WorkDir (see package debian). A root has one tree for each installation, and
// a tree never changes, so adding a server disturbs none that runs. SourceHost is programs on PATH, and SourceCompose an
// engine that responds to `docker info`. The first two share the launcher: a tree is searched like an entry of PATH.
//
// The first run installs what is missing. An error with the command to type was rejected, because everybody would type it.
//
// # What holds a server
//
// Each server is the child of a keeper: this very binary, started again (RunChild). The keeper gives up root's privileges,
// starts the server, forwards signals and reaps. When the server ends, or a pipe that only spillway holds open, it kills
// every process below it. So it cleans up after kill -9 too. A process group would not do, since PostgreSQL's processes
// leave it, and namespaces and cgroups need privileges that containers lack.
//
// Containers are the engine's: they outlive a spillway that is killed. A project's lock file, which only its spillway
// holds, tells the next start, and `spillway stack down`, that they may go.
//
// # Invariants
//
//   - A stack's data lies in one directory below WorkDir, beside a lock file that spillway and every keeper
//     hold. An unlocked file therefore means that nothing of that stack runs, and only such leftovers are removed.
//   - Ports are taken below the kernel's ephemeral range: a client that dials a stopped server could otherwise be given
//     the server's own port as its source, and would find itself connected to itself.
//   - An end that was ordered through Control is no Exit; every other end of a server that was ready is one.
//   - A source that was picked, or a root that was named, is used or refused. Other servers would measure something else.
//   - Nothing is written outside CacheDir and WorkDir, apart from the empty file of LockMachine.
//   - No secret is ever an argument of a process: passwords travel in files readable by their server only.
package stack
