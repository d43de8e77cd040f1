package host

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
)

// resetPeakRSS releases free memory and resets the peak RSS, so that a run does not inherit the
// peak of the previous one. Only Linux supports the reset (proc_pid_clear_refs(5)); elsewhere the
// peak covers the life of the process.
func resetPeakRSS() {
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)
}

// maxRSS returns the peak RSS in bytes. On Linux it reads VmHWM (proc_pid_status(5)), because
// getrusage(2) keeps its value across execve and may report the parent's peak.
func maxRSS() (peak int64) {
	status, _ := os.ReadFile("/proc/self/status") // Linux only
	_, line, _ := strings.Cut(string(status), "\nVmHWM:")
	if _, err := fmt.Sscan(line, &peak); err == nil {
		return peak * 1024
	}
	peak = rusage().Maxrss // bytes on Darwin, KiB elsewhere
	if runtime.GOOS == "darwin" {
		return peak
	}
	return peak * 1024
}
