package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"spillway/internal/observe/host"
	"spillway/internal/observe/metrics"
	"spillway/internal/run"
	"spillway/internal/stack"
)

// Recommended resources for a run with local servers. Too little CPU or memory is only a note.
const (
	wantedCPUs   = 2
	wantedMemory = 2 << 30 // RabbitMQ, PostgreSQL, Prometheus and the load take about 1 GB
	wantedDisk   = 1 << 30 // for the servers' data and the run's files
)

func (d *diagnosis) checkHost(ctx context.Context) {
	cpus := runtime.NumCPU()
	processors := requiredCheck("machine", "processors", cpus >= wantedCPUs, fmt.Sprint(cpus),
		"use 2 CPUs or more; on one, latencies mostly measure the scheduler")
	d.addChecks(processors.requiredIf(false))
	d.addChecks(hostMemory())
	d.addChecks(freeDisk("results", "."))
	if cache, err := stack.WorkDir(); err == nil && len(d.spec.Missing(d.profile)) > 0 {
		d.addChecks(freeDisk("servers' data", nearestExistingDir(cache)))
	}
	d.addChecks(d.openFiles(), metricsPort(ctx))
}

func hostMemory() Check {
	bytes := host.MemoryBytes()
	if bytes == 0 {
		return Check{"machine", "memory", Note, "unknown on this system", ""}
	}
	c := requiredCheck("machine", "memory", bytes >= wantedMemory, formatGiB(uint64(bytes)), "provide 2 GiB or more for the servers and the load")
	return c.requiredIf(false)
}

func formatGiB(bytes uint64) string { return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30)) }

// nearestExistingDir returns dir, or its nearest ancestor that exists.
func nearestExistingDir(dir string) string {
	for {
		if _, err := os.Stat(dir); err == nil || dir == filepath.Dir(dir) {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func freeDisk(name, dir string) Check {
	name = "disk for " + name
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return Check{"machine", name, Note, err.Error(), ""}
	}
	free := fs.Bavail * uint64(fs.Bsize)
	return requiredCheck("machine", name, free >= wantedDisk, formatGiB(free)+" free", "free 1 GiB or more")
}

// openFiles compares the limit with what the profile opens: a connection for each publisher, worker
// and database session.
func (d *diagnosis) openFiles() Check {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return Check{"machine", "open files", Note, err.Error(), ""}
	}
	need := run.OpenFiles(d.profile)
	return requiredCheck("machine", "open files", limit.Cur >= need, fmt.Sprintf("limit %d, needed about %d", limit.Cur, need), "raise it with ulimit -n")
}

// metricsPort checks the default address of /metrics. A port in use is fine, since a run takes the
// next free one.
func metricsPort(ctx context.Context) Check {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", metrics.DefaultAddr)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return Check{"machine", "metrics port", OK, metrics.DefaultAddr + " is in use; a run takes the next free port", ""}
	case err != nil:
		return requiredCheck("machine", "metrics port", false, err.Error(), "choose another address with --metrics-addr")
	}
	_ = l.Close() // only a probe
	return Check{"machine", "metrics port", OK, metrics.DefaultAddr + " is free", ""}
}
