package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// followUp is the command that compare or gate suggests next. The zero value is none.
type followUp struct{ why, command string }

func newFollowUp(why string, words ...string) followUp {
	command := "spillway"
	for _, word := range words {
		command += " " + profile.ShellWord(word)
	}
	return followUp{why, command}
}

// suggestMorePairs returns the same command line with more pairs, resuming the runs in dir.
func suggestMorePairs(cmd *cobra.Command, args []string, dir string, pairs int) followUp {
	words := slices.Concat([]string{cmd.Name()}, args)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Name == "pairs" || f.Name == "out" || sourceVariable(f) != "" {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			words = append(words, "--"+f.Name+"="+value)
		}
	})
	return newFollowUp("to add pairs", append(words, "--pairs", strconv.Itoa(pairs), "-o", dir)...)
}

// suggestInspection returns the command that explains a run that broke a guarantee, or else the one that
// shows the first run of each side.
func suggestInspection(c *compare.Comparison) followUp {
	switch {
	case len(c.Broken) > 0:
		return newFollowUp("to see the affected messages", "explain", c.Broken[len(c.Broken)-1].Run.Dir)
	case len(c.A.Runs) > 0 && len(c.B.Runs) > 0:
		return newFollowUp("to see two runs side by side", "report", c.A.Runs[0].Dir, c.B.Runs[0].Dir)
	default:
		return followUp{}
	}
}

// finishAnswer saves an answer in dir, unless that is "". It then prints the answer as JSON, or the
// report path and the follow-up command.
func (a *app) finishAnswer(ctx context.Context, dir string, answer any, next followUp, asJSON bool) (err error) {
	page := ""
	if dir != "" {
		page, err = saveAnswer(ctx, dir, answer)
	}
	if asJSON {
		if printErr := printJSON(a.stdout, answer); printErr != nil {
			return printErr
		}
		return err
	}
	var end strings.Builder
	if page != "" {
		fmt.Fprintf(&end, "Report: %s\n", result.Plain(page))
	}
	if next.command != "" {
		fmt.Fprintf(&end, "Next, %s: %s\n", next.why, result.Plain(next.command))
	}
	if end.Len() > 0 {
		fmt.Fprintf(a.stdout, "\n%s", end.String())
	}
	return err
}
