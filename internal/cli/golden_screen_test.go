package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// No command prints the screen of a stored run, so TestGolden cannot pin it.
func TestGolden_runScreens(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"run", "fault", "service", "duplicates", "requests"} {
		res := must.Get(upgrade.ReadResult(filepath.Join(goldenInputs, name)))(t)
		res.Dir = name
		res.Files = []string{result.FileReport}
		var screen strings.Builder
		a := &app{stdout: &screen}
		must.Do(t, printRun(a.stdout, res, &runFlags{quiet: true}, "", "", ""))
		equalGolden(t, name+"-screen", screen.String())
	}
}
