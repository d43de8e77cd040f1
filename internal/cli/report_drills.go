package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/drilldoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
)

// reportDrills renders the output directory of drill, and changes nothing in it. For any other path, it
// returns report.ErrNoDrills.
func reportDrills(a *app, path string, f *reportFlags) error {
	dir, _ := answerDir(path)
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return report.ErrNoDrills
	}
	answer, err := interrupt.Call(a.interrupted, func() (*drill.Answer, error) { return report.ReadDrills(dir) })
	if err != nil {
		return drillsError(dir, err)
	}
	if f.format == "text" && f.out == "" { // as wide as the terminal
		return writeDrills(a.stdout, answer, dir, f)
	}

	var text bytes.Buffer
	if err := writeDrills(&text, answer, dir, f); err != nil {
		return reportError(err)
	}
	return writeReport(a.stdout, text.Bytes(), f.out)
}

// drillsError explains why report.ReadDrills has failed.
func drillsError(dir string, err error) error {
	switch {
	case errors.Is(err, report.ErrNoDrills) || errors.Is(err, interrupt.ErrAborted):
		return err
	case !errors.Is(err, report.ErrNotAnswer):
		return exit.Environment(err)
	}
	if _, headErr := report.ReadAnswer(dir); errors.Is(headErr, report.ErrNotAnswer) && !hasDrillRuns(dir) {
		return report.ErrNoDrills // the damaged file is another command's
	}
	return exit.Usage(fmt.Errorf("%w; run the drills again with another -o, or name one of the runs in %s", err, profile.Printable(dir)))
}

func hasDrillRuns(dir string) bool {
	builtIn, _ := drill.RecoverBuiltIn(dir) // nil after an error
	return builtIn != nil || fspath.Exists(filepath.Join(dir, report.FileSuite))
}

func writeDrills(w io.Writer, answer *drill.Answer, dir string, f *reportFlags) error {
	d := drilldoc.Build(answer, document.Folder{Dir: dir, PageDir: filepath.Dir(f.out)})
	switch f.format {
	case "json":
		return printJSON(w, answer)
	case "csv":
		return report.DrillsCSV(w, answer)
	case "markdown":
		_, err := io.WriteString(w, document.Markdown(d))
		return err
	case "html":
		return document.HTML(w, d)
	case "hdr":
		return writeLatency(w, f.latency, drillDirs(answer, dir))
	default:
		page := filepath.Join(dir, report.FileSuite)
		if answer.BuiltIn || !fspath.Exists(page) {
			page = ""
		}
		return printDocument(w, d, true, page)
	}
}

// drillDirs returns the directories of the drills that were run.
func drillDirs(answer *drill.Answer, dir string) (dirs []string) {
	for i := range answer.Drills {
		if answer.Drills[i].RunID != "" {
			dirs = append(dirs, filepath.Join(dir, answer.Drills[i].Name))
		}
	}
	return dirs
}

// withoutReferenceRuns removes the reference runs of drills, except those that args name directly.
func withoutReferenceRuns(results []*result.Result, args []string) []*result.Result {
	return slices.DeleteFunc(results, func(res *result.Result) bool {
		parent := filepath.Dir(res.Dir)
		isReference := filepath.Base(parent) == drill.DirReferences && fspath.Exists(filepath.Join(filepath.Dir(parent), report.FileSuite))
		return isReference && !slices.ContainsFunc(args, func(arg string) bool { return fspath.IsWithin(filepath.Clean(arg), parent) })
	})
}
