package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/result/journal"
)

// printRun prints the answer of a run, with --verbose all of it, or with --json its result.
// save, next and dashboard may be "".
func printRun(w io.Writer, res *result.Result, f *runFlags, save, next, dashboard string) error {
	if f.json {
		return printJSON(w, res)
	}
	if !f.quiet {
		fmt.Fprintln(w) // below the progress
	}

	run := &rundoc.Run{Result: res}
	if f.verbose {
		run.ReadFiles()
	}
	d := rundoc.Document(run)
	d.Save = save
	d.Next = []series.Next{{Command: next}}

	page := ""
	if slices.Contains(res.Files, result.FileReport) {
		page = filepath.Join(res.Dir, result.FileReport)
	}
	return printDocument(w, d, f.verbose, page, document.Link{Text: "Grafana", Href: dashboard})
}

// remarkWriter returns the stream for remarks after the answer. With --json, standard output must hold only JSON.
func (a *app) remarkWriter(asJSON bool) io.Writer {
	if asJSON {
		return a.stderr
	}
	return a.stdout
}

// suggestSaving returns the command that saves the advice of a sound run, or "".
func suggestSaving(cmd *cobra.Command, arg string, p *profile.Profile, res *result.Result) string {
	bottleneck := describe.BottleneckToMend(res)
	isSound := res.Verdict != result.Invalid && !res.BrokeGuarantee() && !res.Interrupted()
	if bottleneck == nil || !isSound {
		return ""
	}
	return captureCommandLine(arg, cmd.Flags(), p).formatAsSave(bottleneck.Set)
}

// suggestAfterRun returns the command to suggest after the run that cmd made, or "" if there is none.
func suggestAfterRun(cmd *cobra.Command, arg string, p *profile.Profile, res *result.Result, isRemote bool) string {
	again := captureCommandLine(arg, cmd.Flags(), p).withoutFlags("upload", "cpuprofile")
	if again.profile == loader.Stdin { // standard input cannot be read again, but the run has a copy of the profile
		again.profile = filepath.Join(res.Dir, result.FileProfile)
	}
	bottleneck := describe.BottleneckToMend(res)
	isSound := res.Verdict != result.Invalid && !res.BrokeGuarantee() && !res.Interrupted()
	switch {
	case isSound && bottleneck != nil && len(bottleneck.Set) > 0:
		return again.asSettings().withSets(bottleneck.Set...).formatAs("run")
	case res.Verdict == result.Fail && slices.Contains(res.Files, journal.FileTimelines):
		return journal.Command(res.Dir)
	case res.InvalidOnlyByHost():
		return again.withSets(compare.SetBusyMachine).formatAs("run")
	case res.Measured() && !res.BrokeGuarantee() && describe.DurationToRecover(res) != "":
		return again.asSettings().withSets("load.duration=" + describe.DurationToRecover(res)).formatAs("run")
	case !isSound:
		return "" // the answer has the fix, or the details do
	default:
		return suggestDrillOrSearch(cmd.Root(), again.asSettings(), p, res, isRemote)
	}
}

// suggestDrillOrSearch suggests the drills for a service that kept up, and otherwise the search for the
// highest rate, with a missed threshold as its objective.
func suggestDrillOrSearch(root *cobra.Command, again commandLine, p *profile.Profile, res *result.Result, isRemote bool) string {
	missed := slices.IndexFunc(res.Thresholds, result.ThresholdOutcome.IsMissed)
	switch {
	case isRemote: // both choose rates of their own, and only the user knows what the host may take
		return ""
	case p.Load.Closed() || p.Load.TotalBacklog() > 0: // such a run has measured the limit
		return ""
	case p.PublishesOnly(): // a search needs workers
		return ""
	case missed >= 0 && len(p.Disruptions()) == 0:
		return again.withoutSets("thresholds").withFlag("slo", res.Thresholds[missed].Expression).formatSupportedBy(root, "search")
	case res.Verdict != result.Pass:
		return ""
	case len(p.Disruptions()) > 0:
		return again.withSets("faults=[]").formatSupportedBy(root, "search")
	case p.Service.Configured() && !res.FellBehind() && !res.UnfinishedGrew():
		return again.formatSupportedBy(root, "drill")
	default:
		return again.formatSupportedBy(root, "search")
	}
}
