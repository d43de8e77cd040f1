package host

import (
	"bytes"
	"os"
	"os/exec"
	"runtime"
	"testing"
)

func TestMaxRSS_excludesParentPeak(t *testing.T) { //nolint:paralleltest // the peak belongs to the whole process
	const large, variable = 200 << 20, "STARTED_BY_A_LARGE_PROCESS"
	if os.Getenv(variable) != "" {
		if peak := maxRSS(); peak < 1<<20 || peak >= large {
			t.Errorf("a peak of %d bytes, want that of a small process", peak)
		}
		return
	}
	held := bytes.Repeat([]byte{1}, large)
	if peak := maxRSS(); peak < large {
		t.Errorf("a peak of %d bytes while %d are held", peak, large)
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	if said, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, said)
	}
	runtime.KeepAlive(held)
	resetPeakRSS()
}
