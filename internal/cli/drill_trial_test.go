package cli

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"spillway/internal/testutil/must"
)

// A printed command must reach the same servers with the same login.
func TestExplicitFlags_repeatsEveryServerFlag(t *testing.T) {
	t.Parallel()
	var f serverFlags
	flags := pflag.NewFlagSet("drill", pflag.ContinueOnError)
	f.addFlags(flags, func(string) string { return "" })
	if got := f.explicitFlags(); got != "" {
		t.Errorf("without flags: got %q", got)
	}
	flags.VisitAll(func(flag *pflag.Flag) {
		must.Do(t, flags.Set(flag.Name, "true"))
		if got := f.explicitFlags(); !strings.Contains(got+" ", " --"+flag.Name+" ") {
			t.Errorf("--%s is missing in %q", flag.Name, got)
		}
	})
}
