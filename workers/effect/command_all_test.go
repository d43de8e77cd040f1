//go:build all

package effect_test

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"spillway/workers/effect"
)

func TestAPythonProgramNeedNotFlush(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Fatal(err)
	}
	c := effect.NewCommand([]string{"python3", "-c", "import sys\nfor line in sys.stdin: print('permanent', line.split()[1])"})
	t.Cleanup(c.Close)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if got := c.Do(ctx, delivery); got.Outcome != effect.Permanent || !strings.HasSuffix(got.Err.Error(), "m-1") {
		t.Errorf("verdict %d with %v", got.Outcome, got.Err)
	}
}
