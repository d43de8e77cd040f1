package cli

import (
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/report/document"
	"spillway/internal/report/explaindoc"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/result/journal"
	"spillway/internal/sys/interrupt"
	"spillway/internal/upgrade"
)

func newExplain(a *app) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "explain RESULT [ID]",
		Short: "Show what happened to lost, duplicated, stuck or parked messages",
		Long: `Show what happened to the messages of a run that did not take effect exactly once. RESULT is a run
directory, or its result.json.

Without ID, explain prints a summary of each problem: how many messages had it, when they were due,
which fault was active, and their first ids. messages.csv in the run directory lists up to 100,000
of these messages.

With ID, it prints that message's timeline, the active faults, and the lines of your service's logs
that contain its id or key. ID is a message id, a unique prefix of one, a sequence number, or the
business key of service.done.key.

Exit codes:
  0    success, also for a message without a problem
  2    invalid flags, not a run directory, or an unknown or ambiguous id
  6    the timelines are missing or unreadable`,
		Example: `  spillway explain results/20261201t101500-1a2b
  spillway explain results/20261201t101500-1a2b 01a2ad33-5e10-7000-8f3c-5d000000031c
  spillway explain results/20261201t101500-1a2b 796 --json`,
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: completeExplain,
		RunE: func(_ *cobra.Command, args []string) error {
			return interrupt.Do(a.interrupted, func() error { return runExplain(a.stdout, args, asJSON) })
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the explanation as JSON")
	return cmd
}

func runExplain(w io.Writer, args []string, asJSON bool) error {
	run, err := openRun(args[0], rundoc.Read)
	if err != nil {
		return err
	}
	value, d, err := explanationOf(run.Result, args[1:])
	switch {
	case errors.Is(err, journal.ErrID):
		return exit.Usage(err)
	case err != nil:
		return exit.Environment(err)
	case asJSON:
		return printJSON(w, value)
	}
	return printDocument(w, d, true, "")
}

// explanationOf returns the summary of a run, or the explanation of the message in ids, with its document.
func explanationOf(res *result.Result, ids []string) (any, *document.Document, error) {
	if len(ids) == 0 {
		s, err := journal.Summarise(res)
		if err != nil {
			return nil, nil, err
		}
		return s, explaindoc.Run(s, res.Dir), nil
	}

	e, err := journal.Explain(res, ids[0])
	if err != nil {
		return nil, nil, err
	}
	return e, explaindoc.Message(e), nil
}

// completeExplain completes the directory of a run, and then the first ids of each problem.
func completeExplain(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return completeRuns(cmd, args, prefix)
	}
	res, err := upgrade.ReadResult(args[0])
	if err != nil || len(args) > 1 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	s, err := journal.ReadSummary(res)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var ids []string
	for _, p := range s.Problems {
		for _, id := range p.FirstIDs {
			if strings.HasPrefix(id, prefix) {
				ids = append(ids, cobra.CompletionWithDesc(result.Plain(id), result.Plain(p.Name)))
			}
		}
	}
	return ids, cobra.ShellCompDirectiveNoFileComp
}
