package report

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/analysis/sweep"
	"spillway/internal/drill"
	"spillway/internal/result"
	"spillway/internal/upgrade"
)

// FileIndex is the page that lists a directory of results.
const FileIndex = "index.html"

// Limits of an index, which keep its page below maxAnswerBytes, so that IsReplaceable can read it.
const (
	maxIndexRows    = 10_000
	maxSummaryRunes = 240
)

// Words for an entry that has no verdict of its own.
const (
	verdictDamaged  = "DAMAGED"
	verdictNoAnswer = "NO ANSWER"
)

// Entry is a subdirectory of a directory of results. Its texts are untrusted.
type Entry struct {
	Dir       string    `json:"directory"`
	Command   string    `json:"command"`    // run, drill, search and so on; "" if that is unknown
	StartedAt time.Time `json:"started_at"` // of a run in it; without one, when the directory last changed
	Verdict   string    `json:"verdict"`    // the first word of its answer
	Summary   string    `json:"summary"`
	Page      string    `json:"page"` // path of its HTML page; "" if it has none

	Settings string `json:"-"` // of a run; "" for an answer
	Measures string `json:"-"` // likewise, the four measures

	class string // good, bad or warn
}

// ReadIndex lists the runs and answers in the subdirectories of dir, newest first. One that cannot be
// read is listed as damaged. It returns nil if no subdirectory has a result or an answer of its own.
func ReadIndex(dir string) ([]Entry, error) {
	children, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	entries := make([]Entry, len(children))
	var readers errgroup.Group
	readers.SetLimit(runtime.GOMAXPROCS(0)) // decoding takes most of the time
	for i, child := range children {
		readers.Go(func() error {
			entries[i] = readEntry(filepath.Join(dir, child.Name()))
			return nil
		})
	}
	_ = readers.Wait() // the errors are in the entries
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Verdict == "" })
	if !slices.ContainsFunc(entries, func(e Entry) bool { return e.Verdict != verdictNoAnswer }) {
		return nil, nil
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(b.StartedAt.Compare(a.StartedAt), strings.Compare(b.Dir, a.Dir)) })
	return entries, nil
}

// readEntry returns an entry without a verdict for a path that spillway has not written.
func readEntry(dir string) Entry {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() {
		return Entry{}
	}
	e := Entry{Dir: dir, StartedAt: info.ModTime(), class: "warn"}
	for _, name := range []string{FileSuite, result.FileReport} {
		if hasFile(dir, name) {
			e.Page = filepath.Join(dir, name)
		}
	}
	if hasFile(dir, result.FileResult) {
		err = e.readRun()
	} else {
		err = e.readAnswer()
	}
	if err != nil {
		e.Verdict = verdictDamaged
		e.Summary = err.Error()
		e.class = "warn"
	}
	e.StartedAt = e.StartedAt.UTC()
	e.Summary = result.Abridged(result.Plain(e.Summary), maxSummaryRunes)
	return e
}

// hasFile reports whether dir has a regular file of that name. Reading a pipe would block.
func hasFile(dir, name string) bool {
	info, err := os.Stat(filepath.Join(dir, name))
	return err == nil && info.Mode().IsRegular()
}

func (e *Entry) readRun() error {
	e.Command = "run"
	res, settings, err := upgrade.ReadWithoutProfile(e.Dir)
	if err != nil {
		return err
	}
	e.StartedAt = res.Run.StartedAt
	e.Verdict = res.Verdict.Word()
	e.class = verdictClass(e.Verdict)
	e.Summary = res.Run.Name + ": " + problemsLead(res, res.Problems()).Headline
	e.Settings = settings.Text
	e.Measures = measuresText(res)
	return nil
}

// measuresText lists those of the four measures that a run has.
func measuresText(r *result.Result) string {
	var parts []string
	for _, m := range result.Measures() {
		if _, measured := m.Value(r); measured {
			parts = append(parts, strings.ToLower(m.Name)+" "+m.Text(r))
		}
	}
	return strings.Join(parts, " · ")
}

func (e *Entry) readAnswer() error {
	run := FirstRunBelow(e.Dir)
	if run != "" && hasFile(run, result.FileResult) {
		if res, _, err := upgrade.ReadWithoutProfile(run); err == nil {
			e.StartedAt = res.Run.StartedAt
		}
	}
	if run == "" && !hasFile(e.Dir, FileAnswer) && !hasFile(e.Dir, FileSuite) {
		if hasFile(e.Dir, result.FileSeries) {
			e.Command = "run"
			e.Verdict = verdictNoAnswer
			e.Summary = "the run is in progress, or was killed"
		}
		return nil
	}
	drills, err := ReadDrills(e.Dir)
	if err == nil {
		e.Command = drill.Command
		e.Verdict = drills.Verdict().Word()
		e.class = verdictClass(e.Verdict)
		e.Summary = result.Joined("; ", drills.Name+": "+drills.Headline(), drills.Incomplete)
		return nil
	}
	if !errors.Is(err, ErrNoDrills) {
		return err
	}
	answer, err := ReadAnswer(e.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		e.Verdict = verdictNoAnswer
		e.Summary = "it holds runs, but no " + FileAnswer
		return nil
	}
	if err != nil {
		return err
	}
	return e.summariseAnswer(answer)
}

func (e *Entry) summariseAnswer(answer *Answer) error {
	e.Command = result.Abridged(result.Plain(answer.Command), maxSummaryRunes)
	if answer.Command == "sweep" {
		r, err := sweep.Read(answer.JSON)
		if err != nil {
			return err
		}
		e.Verdict = r.Answer().Verdict()
		e.Summary = r.Name + ": " + inWords(r.Answer().Conclusion())
		e.class = verdictClass(e.Verdict)
		return nil
	}
	p, err := answer.buildPage(linker{e.Dir, e.Dir})
	if err == nil {
		e.Verdict = cmp.Or(p.Verdict, verdictNoAnswer)
		e.Summary = inWords(p.Headline)
		e.class = p.Class
		if p.Name != "" {
			e.Summary = p.Name + ": " + e.Summary
		}
	}
	return err
}

// FirstRunBelow returns the directory of a run that a command may have left below dir, or "".
func FirstRunBelow(dir string) string {
	for _, levels := range []string{"*/", "*/*/", "*/*/*/"} {
		if found, _ := fs.Glob(os.DirFS(dir), levels+result.FileResult); len(found) > 0 { // the pattern is valid
			return filepath.Join(dir, filepath.Dir(found[0]))
		}
	}
	return ""
}

// indexPage is the data of index.html. Its strings are raw; html/template escapes them.
type indexPage struct {
	Name   string // of the directory
	Count  string
	Rows   []indexRow
	Others int // entries beyond maxIndexRows
}

type indexRow struct {
	Entry
	Name, When, Class, Href string
}

// Index renders the entries of dir as a page without scripts. Its links are relative to pageDir,
// where it will be saved.
func Index(w io.Writer, entries []Entry, dir, pageDir string) error {
	shown := entries[:min(len(entries), maxIndexRows)]
	p := indexPage{
		Name:   filepath.Clean(dir),
		Count:  IndexCount(entries),
		Others: len(entries) - len(shown),
	}
	for _, e := range shown {
		row := indexRow{Entry: e, Name: filepath.Base(e.Dir), When: e.When(), Class: e.class}
		if e.Page != "" {
			row.Href = relativeURL(e.Page, pageDir)
		}
		p.Rows = append(p.Rows, row)
	}
	return renderPage(w, FileIndex, p, nil)
}

// When returns the start to the minute, in UTC.
func (e *Entry) When() string { return e.StartedAt.Format("2006-01-02 15:04") }

// IndexCount counts the entries by their verdicts, such as "2 PASS, 1 FAIL".
func IndexCount(entries []Entry) string {
	var verdicts []string
	counts := map[string]int64{}
	for _, e := range entries {
		if counts[e.Verdict]++; counts[e.Verdict] == 1 {
			verdicts = append(verdicts, e.Verdict)
		}
	}
	slices.SortStableFunc(verdicts, func(a, b string) int { return cmp.Compare(counts[b], counts[a]) })
	for i, verdict := range verdicts {
		verdicts[i] = result.CountText(counts[verdict]) + " " + verdict
	}
	return strings.Join(verdicts, ", ")
}
