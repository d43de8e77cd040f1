package host

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
)

// forgetPeak gives free memory back and lets the peak of this process be counted anew, so that a run does not have that of the run
// before it. Linux does so on a 5 in this file (proc_pid_clear_refs(5)); elsewhere the peak is that since the process began.
func forgetPeak() {
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)
}

// maxRSS returns the peak in bytes. Linux is asked for VmHWM (proc_pid_status(5)): its getrusage(2) keeps figures across execve, and so tells
// the peak of whoever started this process where that is higher.
func maxRSS() (peak int64) {
	status, _ := os.ReadFile("/proc/self/status") // other systems have none
	_, line, _ := strings.Cut(string(status), "\nVmHWM:")
	if _, err := fmt.Sscan(line, &peak); err == nil {
		return peak * 1024
	}
	peak = resources().Maxrss // Darwin counts bytes, others kibibytes
	if runtime.GOOS == "darwin" {
		return peak
	}
	return peak * 1024
}
