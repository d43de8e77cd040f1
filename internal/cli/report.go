package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/observe/latency"
	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
	"spillway/internal/sys/wholefile"
)

type reportFlags struct {
	format  string
	out     string
	latency string
}

// reportFormat is one value of --format.
type reportFormat struct {
	// write formats the runs. The first is the reference for the others.
	write         func(w io.Writer, f *reportFlags, runs []*rundoc.Run) error
	read          func(path string) (*rundoc.Run, error) // loads the parts of a run that write needs
	checkRunCount func(runs int) error                   // checks the number of runs before reading; nil accepts any
}

var reportFormats = map[string]reportFormat{
	"text":     {write: writeText, read: rundoc.Open},
	"json":     {write: writeJSON, read: rundoc.Read},
	"csv":      {write: func(w io.Writer, _ *reportFlags, runs []*rundoc.Run) error { return report.CSV(w, runs...) }, read: rundoc.Read},
	"markdown": {write: writeMarkdown, read: rundoc.Open},
	"html":     {func(w io.Writer, _ *reportFlags, runs []*rundoc.Run) error { return rundoc.HTML(w, runs...) }, rundoc.OpenForPage, rundoc.CheckRunCount},
	"hdr":      {writeDistribution, rundoc.Read, requireOneRun},
}

func formatNames() []string {
	return []string{"text", "json", "csv", "markdown", "hdr", "html", "openmetrics"}
}

func newReport(a *app) *cobra.Command {
	var f reportFlags
	cmd := &cobra.Command{
		Use:   "report RUN...",
		Short: "Render finished runs as text, HTML, Markdown, CSV or JSON",
		Long: `Render the results of finished runs. RUN is a run directory, such as results/20261201t101500-1a2b.
Several runs are compared with the first. The formats are:

  text          every finding and measurement, as "spillway run --verbose" prints them
  html          one offline page with charts; every run also has its own report.html
  markdown      a summary that fits a pull request comment
  csv           every number, with one column per run
  json          result.json, or a list of them for several runs
  hdr           the percentile distribution of one latency, for HdrHistogram plotters
  openmetrics   the samples of "spillway push", for "promtool tsdb create-blocks-from openmetrics"

For the directory of a search, sweep, plan, compare or gate, report prints the answer in full.
It also renders answer.json to report.html in that directory, or to --out. --format html prints that
page, --format markdown a summary that fits a pull request comment, and --format json answer.json.

The directory of a drill command works in every format, with the outcomes that the command gave.
There, csv has one line per drill, and hdr has the latencies of all drills together.

For a directory of results, report lists its runs and answers, newest first, and writes them with
links to index.html in that directory, or to --out. --format html prints that page, and
--format json the list.

For the history that gate --csv keeps, report prints how far each figure has drifted. It writes a
page with a chart of each by commit beside the file, or to --out. --format html and markdown work.

With --format openmetrics, RUN may also be the directory of a sweep, search or gate.

Exit codes:
  0    the report was written, whatever the runs' verdicts
  2    invalid flags, or not a run directory
  6    a file cannot be read or written`,
		Example: `  spillway report results
  spillway report results/20261201t101500-1a2b
  spillway report results/search-20261201t101500-1a2b
  spillway report results/drill-20261201t101500-1a2b --format markdown
  spillway report history.csv
  spillway report results/before results/after --format html -o comparison.html
  spillway report results/after --format markdown | gh pr comment --body-file -
  spillway report results/after --format hdr --latency acceptance -o acceptance.hgrm`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeRuns,
		RunE:              func(_ *cobra.Command, args []string) error { return runReport(a, args, &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.format, "format", "text", "output `format`: "+strings.Join(formatNames(), ", "))
	addJSONFormatFlag(cmd, &f.format)
	flags.StringVarP(&f.out, "out", "o", "", "write to this `file` instead of standard output")
	useCommandVariable(flags, "report", "out")
	flags.StringVar(&f.latency, "latency", "sojourn", "`name` of the latency that --format hdr writes")
	_ = cmd.RegisterFlagCompletionFunc("format", cobra.FixedCompletions(formatNames(), cobra.ShellCompDirectiveNoFileComp)) // fails only for an unknown flag
	return cmd
}

func runReport(a *app, args []string, f *reportFlags) error {
	if f.format == "openmetrics" {
		return reportOpenMetrics(a, args, f.out)
	}
	format, ok := reportFormats[f.format]
	if !ok {
		advice := "want one of " + strings.Join(formatNames(), ", ")
		if near := profile.Suggest(f.format, formatNames()); near != "" {
			advice = fmt.Sprintf("did you mean %q?", near)
		}
		return exit.InvalidUsagef("--format %q: %s", f.format, advice)
	}
	if len(args) == 1 {
		if isHistory(args[0]) {
			return reportHistory(a, args[0], f)
		}
		if err := reportDrills(a, args[0], f); !errors.Is(err, report.ErrNoDrills) {
			return err
		}
		if dir, ok := answerDir(args[0]); ok {
			return reportAnswer(a, dir, f)
		}
		if err := reportIndex(a, args[0], f); !errors.Is(err, errNoIndex) {
			return err
		}
	}
	text, err := interrupt.Call(a.interrupted, func() ([]byte, error) { return renderRuns(args, f, format) })
	if err != nil { // no partial output
		return err
	}
	return writeReport(a.stdout, text, f.out)
}

// writeReport writes to the file of --out, or to standard output if that is "".
func writeReport(stdout io.Writer, text []byte, out string) error {
	if out == "" {
		_, err := stdout.Write(text)
		return err
	}
	return writeFile(out, wholefile.Bytes(text))
}

// reportOpenMetrics streams its output, which is too large for memory after a long run.
func reportOpenMetrics(a *app, args []string, path string) error {
	results, err := interrupt.Call(a.interrupted, func() ([]*result.Result, error) { return findResults(args) })
	if err != nil {
		return err
	}
	results = withoutReferenceRuns(results, args)
	runs := make([]*remotewrite.Run, len(results))
	for i, res := range results {
		if runs[i], err = loadSamples(a, res); err != nil {
			return err
		}
	}
	if path == "" {
		return remotewrite.WriteOpenMetrics(a.stdout, runs...)
	}

	save := func() error {
		return writeFile(path, func(w io.Writer) error {
			return remotewrite.WriteOpenMetrics(interrupt.Writer(a.interrupted, w), runs...)
		})
	}
	if wholefile.IsStream(path) { // it may block, but has no temporary file to remove
		return interrupt.Do(a.interrupted, save)
	}
	return save()
}

// renderRuns reads the runs and formats them.
func renderRuns(args []string, f *reportFlags, format reportFormat) ([]byte, error) {
	if format.checkRunCount != nil {
		if err := format.checkRunCount(len(args)); err != nil {
			return nil, reportError(err)
		}
	}
	var runs []*rundoc.Run
	for _, path := range args {
		run, err := openRun(path, format.read)
		if err != nil {
			return nil, err
		}
		runs = append(runs, run)
	}
	var out bytes.Buffer
	if err := format.write(&out, f, runs); err != nil {
		return nil, reportError(err)
	}
	return out.Bytes(), nil
}

// openRun reads a run. For a directory without one, the error explains what it holds.
func openRun(path string, read func(path string) (*rundoc.Run, error)) (*rundoc.Run, error) {
	run, err := read(path)
	switch {
	case err == nil:
		return run, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, exit.Usage(notARunError(path))
	case errors.Is(err, result.ErrSchema), errors.Is(err, result.ErrDamaged):
		return nil, exit.Usage(err)
	default:
		return nil, exit.Environment(err)
	}
}

// errNoLatency is returned for a latency that a run has not recorded.
var errNoLatency = errors.New("no such latency")

func reportError(err error) error {
	if errors.Is(err, rundoc.ErrTooMany) || errors.Is(err, errNoLatency) {
		return exit.Usage(err)
	}
	return err
}

func writeText(w io.Writer, _ *reportFlags, runs []*rundoc.Run) error {
	return printDocument(w, rundoc.Document(runs...), true, "")
}

func writeMarkdown(w io.Writer, _ *reportFlags, runs []*rundoc.Run) error {
	_, err := io.WriteString(w, document.Markdown(rundoc.Document(runs...)))
	return err
}

func writeJSON(w io.Writer, _ *reportFlags, runs []*rundoc.Run) error {
	if len(runs) == 1 {
		return printJSON(w, runs[0].Result)
	}
	var results []*result.Result
	for _, r := range runs {
		results = append(results, r.Result)
	}
	return printJSON(w, results)
}

// requireOneRun rejects several runs, which the hdr format cannot hold.
func requireOneRun(runs int) error {
	if runs != 1 {
		return exit.InvalidUsagef("--format hdr writes one run, not %d", runs)
	}
	return nil
}

// writeDistribution writes one latency of one run.
func writeDistribution(w io.Writer, f *reportFlags, runs []*rundoc.Run) error {
	return writeLatency(w, f.latency, []string{runs[0].Result.Dir})
}

// writeLatency writes the distribution of one latency over all samples of the runs in dirs.
func writeLatency(w io.Writer, name string, dirs []string) error {
	if len(dirs) == 0 {
		return fmt.Errorf("%w: no drill was run", errNoLatency)
	}
	var logs []io.Reader
	var files []*os.File
	defer func() {
		for _, file := range files {
			_ = file.Close() // read-only
		}
	}()
	for _, dir := range dirs {
		log, err := openLatencyLog(filepath.Join(dir, result.DirLatency), name)
		if err != nil {
			return err
		}
		files = append(files, log)
		logs = append(logs, log, strings.NewReader("\n")) // the last line of a log may lack its end
	}
	recorder, err := latency.ReadLog(name, io.MultiReader(logs...))
	if err != nil {
		return exit.Environment(err)
	}
	return recorder.WriteDistribution(w)
}

func openLatencyLog(dir, name string) (*os.File, error) {
	names, _ := fs.Glob(os.DirFS(dir), "*.hlog") // the pattern is valid
	for i, log := range names {
		names[i] = strings.TrimSuffix(log, ".hlog")
	}
	if !slices.Contains(names, name) { // also prevents path traversal
		return nil, fmt.Errorf("%w: --latency %q; this run has %s", errNoLatency, name, cmp.Or(strings.Join(names, ", "), "none in "+profile.Printable(dir)))
	}
	log, err := os.Open(filepath.Join(dir, name+".hlog"))
	if err != nil {
		return nil, exit.Environment(err)
	}
	return log, nil
}

// completeRuns completes run directories, newest first.
func completeRuns(_ *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	found, _ := filepath.Glob(filepath.Join("results", "*", result.FileResult)) // the pattern is valid
	for i, path := range found {
		found[i] = filepath.Dir(path)
	}
	slices.Sort(found)
	slices.Reverse(found)
	return found, cobra.ShellCompDirectiveDefault
}
