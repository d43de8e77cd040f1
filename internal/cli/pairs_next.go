package cli

import (
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/secret"
)

func newFollowUp(why string, words ...string) series.Next {
	return series.Next{Why: why, Command: shellCommand(words...)}
}

// suggestMorePairs returns the same command line with more pairs, resuming the runs in dir.
func suggestMorePairs(cmd *cobra.Command, args []string, dir string, pairs int) series.Next {
	return newFollowUp("to add pairs", append(typedWords(cmd, args, "pairs", "out"), "--pairs", strconv.Itoa(pairs), "-o", dir)...)
}

// suggestBusyMachine returns the same command line with noisy timings accepted. It has no -o, since
// a directory holds the runs of one profile.
func suggestBusyMachine(cmd *cobra.Command, args []string) series.Next {
	return newFollowUp("to accept noisy timings", append(typedWords(cmd, args, "out"), "--"+busyMachineFlag)...)
}

// typedWords returns the command line without some flags, with its secrets masked.
func typedWords(cmd *cobra.Command, args []string, without ...string) []string {
	words := slices.Concat([]string{cmd.Name()}, args)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if slices.Contains(without, f.Name) || sourceVariable(f) != "" {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range maskFlags(secret.From(cmd.Context()), f.Name, values) {
			words = append(words, "--"+f.Name+"="+value)
		}
	})
	return words
}

// suggestInspection returns the command that explains a run that broke a guarantee, or else the one that
// shows the first run of each side.
func suggestInspection(c *compare.Comparison) series.Next {
	switch {
	case len(c.Broken) > 0:
		return newFollowUp("to see the affected messages", "explain", c.Broken[len(c.Broken)-1].Run.Dir)
	case len(c.A.Runs) > 0 && len(c.B.Runs) > 0:
		return newFollowUp("to write a page with two runs side by side",
			"report", c.A.Runs[0].Dir, c.B.Runs[0].Dir, "--format", "html", "-o", "side-by-side.html")
	default:
		return series.Next{}
	}
}
