package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/profile"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
)

func newPush(a *app) *cobra.Command {
	var receiver remoteWriteFlag
	var resend bool
	cmd := &cobra.Command{
		Use:   "push RESULT...",
		Short: "Send finished runs to Prometheus by remote write",
		Long: `Send the series, latency histograms and final values of finished runs by Prometheus remote write,
with their original timestamps, oldest first. RESULT is a run directory, or a directory with runs
below it, such as that of a sweep.

push queries the receiver, and sends only the times that it lacks. If the receiver answers no query,
push skips what that receiver accepted while the run was live.

Credentials come from $SPILLWAY_REMOTE_WRITE_USERNAME and _PASSWORD, or _TOKEN, and a tenant from
_TENANT. Append _FILE to any of these variables to read the value from a file.

Exit codes:
  0    the samples were sent, or the receiver has them or later ones, whatever the runs' verdicts
  2    invalid flags, or no run was found
  6    the receiver failed, or a file is unreadable`,
		Example: `  spillway push results/20261201t101500-1a2b --remote-write http://localhost:9090/api/v1/write
  SPILLWAY_REMOTE_WRITE=https://mimir.example.com/api/v1/push spillway push results`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeRuns,
		RunE: func(cmd *cobra.Command, args []string) error {
			return runPush(cmd.Context(), a, args, &receiver, resend)
		},
	}
	receiver.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&resend, "resend", false, "if the receiver answers no query, also send what it accepted live; its rates double unless it has lost that")
	return cmd
}

func runPush(ctx context.Context, a *app, args []string, receiver *remoteWriteFlag, resend bool) error {
	client, err := receiver.openClient(ctx, a.getenv)
	if err != nil {
		return err
	}
	if client == nil {
		return exit.Usage(errors.New("no Prometheus to send to: give --remote-write URL, or set $SPILLWAY_REMOTE_WRITE"))
	}
	defer client.Close() // Close reports only on samples streamed during a run
	results, err := interrupt.Call(a.interrupted, func() ([]*result.Result, error) { return findResults(args) })
	if err != nil {
		return err
	}
	var failure error
	pushed := 0
	for _, res := range results {
		err := pushRun(ctx, a, client, res, resend)
		if err == nil {
			pushed++
			continue
		}
		if errors.Is(err, interrupt.ErrAborted) {
			return err
		}
		failure = err
		if !errors.Is(err, remotewrite.ErrTooOld) { // after a run that is too old, newer ones may succeed
			break
		}
	}
	if failure != nil {
		return exit.Environment(fmt.Errorf("pushed %d of %s to %s: %w", pushed, result.RunsText(len(results)), client.Host(), failure))
	}
	return nil
}

func pushRun(ctx context.Context, a *app, client *remotewrite.Client, res *result.Result, resend bool) error {
	run, err := loadSamples(a, res)
	if err != nil {
		return err
	}

	held := client.Held(ctx, run)
	if resend && held.QueryErr != nil {
		held = remotewrite.Held{}
	}

	id := profile.Printable(res.Run.ID)
	sent, err := client.Push(ctx, run, held)
	switch {
	case ctx.Err() != nil:
		return interrupt.ErrAborted
	case err != nil:
		fmt.Fprintf(a.stdout, "%s: failed after %d samples\n", id, sent.Accepted)
		return err
	case sent != remotewrite.Pushed{}:
		fmt.Fprintf(a.stdout, "%s: pushed %d samples, %s to %s\n", id, sent.Accepted,
			res.Run.StartedAt.UTC().Format(time.RFC3339), res.Run.FinishedAt.UTC().Format(time.RFC3339))
	case held.QueryErr == nil:
		fmt.Fprintf(a.stdout, "%s: skipped: the receiver has this run\n", id)
	default:
		fmt.Fprintf(a.stdout, "%s: skipped: it was sent there live and in full, and the receiver cannot be asked (%v); --resend sends it anyway\n", id, held.QueryErr)
	}
	if sent.Skipped > 0 {
		fmt.Fprintf(a.stdout, "%s: skipped %d samples: the receiver has later ones of this run from an earlier request, and does not say whether it has these\n",
			id, sent.Skipped)
	}
	return nil
}

// loadSamples reads the samples of a run, and warns of missing files.
func loadSamples(a *app, res *result.Result) (*remotewrite.Run, error) {
	run, err := interrupt.Call(a.interrupted, func() (*remotewrite.Run, error) { return remotewrite.Load(res) })
	if errors.Is(err, interrupt.ErrAborted) {
		return nil, err
	}
	if err != nil {
		return nil, exit.Environment(err)
	}
	if len(run.Missing) > 0 {
		a.warn("%s has no %s, so those series are omitted", profile.Printable(res.Dir), strings.Join(run.Missing, " and no "))
	}
	return run, nil
}

// findResults reads the results at or below paths. It returns each run once, oldest first.
func findResults(paths []string) (results []*result.Result, err error) {
	seen := map[string]bool{}
	for _, path := range paths {
		files, err := resultFiles(path)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			run, err := openRun(file, rundoc.Read)
			if err != nil {
				return nil, err
			}
			if id := run.Result.Run.ID; !seen[id] {
				seen[id] = true
				results = append(results, run.Result)
			}
		}
	}
	slices.SortStableFunc(results, func(a, b *result.Result) int { return a.Run.StartedAt.Compare(b.Run.StartedAt) })
	return results, nil
}

// resultFiles returns the result files below a directory, or path itself if it is not a directory.
func resultFiles(path string) (files []string, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, nil //nolint:nilerr // reading the file reports it
	}
	// The separator makes WalkDir follow a root that is a symbolic link.
	err = filepath.WalkDir(path+string(filepath.Separator), func(file string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == result.FileResult {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		return nil, exit.Environment(err)
	}
	if len(files) == 0 {
		return nil, exit.Usage(fmt.Errorf("no %s in or below %s; give the directory of a finished run", result.FileResult, profile.Printable(path)))
	}
	return files, nil
}
