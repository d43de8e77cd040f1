package report

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/report/document"
	"spillway/internal/report/drilldoc"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/upgrade"
)

// FileIndex is the page that lists a directory of results.
const FileIndex = "index.html"

// maxSummaryRunes keeps an entry of an index to a few lines.
const maxSummaryRunes = 240

// Words for an entry that has no verdict of its own.
const (
	verdictDamaged  = "DAMAGED"
	verdictNoAnswer = "NO ANSWER"
)

// Entry is a subdirectory of a directory of results. Its texts are untrusted.
type Entry struct {
	Dir       string    `json:"directory"`
	Command   string    `json:"command"`    // run, drill, search and so on; "" if that is unknown
	StartedAt time.Time `json:"started_at"` // of a run in it; without one, when its answer was saved
	Verdict   string    `json:"verdict"`    // the first word of its answer
	Summary   string    `json:"summary"`
	Page      string    `json:"page"` // path of its HTML page; "" if it has none

	Details []string      `json:"-"` // the settings and the measures of a run, or the question of an answer
	Tone    document.Tone `json:"-"` // of the verdict
}

// ReadIndex lists the runs and answers in the subdirectories of dir, newest first. One that cannot be
// read is listed as damaged. It returns nil if no subdirectory has a result or an answer of its own.
func ReadIndex(dir string) []Entry {
	var dirs []string
	for _, child := range subdirectories(dir) {
		if nested := subdirectories(child); !hasAnswer(child) && slices.ContainsFunc(nested, hasAnswer) {
			dirs = append(dirs, nested...) // a directory of several commands, such as a gate for each service
		} else {
			dirs = append(dirs, child)
		}
	}

	entries := make([]Entry, len(dirs))
	var readers errgroup.Group
	readers.SetLimit(runtime.GOMAXPROCS(0)) // decoding takes most of the time
	for i, dir := range dirs {
		readers.Go(func() error {
			entries[i] = readEntry(dir)
			return nil
		})
	}
	_ = readers.Wait() // the errors are in the entries

	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Verdict == "" })
	if !slices.ContainsFunc(entries, func(e Entry) bool { return e.Verdict != verdictNoAnswer }) {
		return nil
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(b.StartedAt.Compare(a.StartedAt), strings.Compare(b.Dir, a.Dir)) })
	return entries
}

// subdirectories returns the paths in dir that may be directories. It returns none if dir cannot be read.
func subdirectories(dir string) (paths []string) {
	children, _ := os.ReadDir(dir)
	for _, child := range children {
		if !child.Type().IsRegular() {
			paths = append(paths, filepath.Join(dir, child.Name()))
		}
	}
	return paths
}

func hasAnswer(dir string) bool { return hasFile(dir, FileAnswer) || hasFile(dir, FileSuite) }

// readEntry returns an entry without a verdict for a path that spillway has not written.
func readEntry(dir string) Entry {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() {
		return Entry{}
	}
	e := Entry{Dir: dir, StartedAt: info.ModTime(), Tone: document.Warn}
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
		e.Tone = document.Warn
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
	e.Tone = rundoc.ToneOf(res.Verdict)
	e.Summary = res.Run.Name + ": " + rundoc.Headline(res)
	e.Details = []string{settings.Text, measuresText(res)}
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
	if saved, err := os.Stat(filepath.Join(e.Dir, FileAnswer)); err == nil { // rendering its page again changes the directory
		e.StartedAt = saved.ModTime()
	}

	run := FirstRunBelow(e.Dir)
	if run != "" && hasFile(run, result.FileResult) {
		if res, _, err := upgrade.ReadWithoutProfile(run); err == nil {
			e.StartedAt = res.Run.StartedAt
		}
	}
	if run == "" && !hasAnswer(e.Dir) {
		if hasFile(e.Dir, result.FileSeries) {
			e.Command = "run"
			e.Verdict = verdictNoAnswer
			e.Summary = "the run is in progress, or was killed"
		}
		return nil
	}
	drills, err := ReadDrills(e.Dir)
	if err == nil {
		e.summarise(drilldoc.Build(drills, document.Folder{Dir: e.Dir}))
		e.Summary = result.Joined("; ", e.Summary, drills.Incomplete)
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

func (e *Entry) summarise(d *document.Document) {
	e.Command = d.Command
	e.Verdict = cmp.Or(d.Verdict, verdictNoAnswer)
	e.Tone = d.Tone
	e.Summary = d.Headline
	e.Details = []string{d.Question}
}

func (e *Entry) summariseAnswer(answer *Answer) error {
	e.Command = result.Abridged(result.Plain(answer.Command), maxSummaryRunes)
	d, err := answer.Document(e.Dir)
	if err == nil {
		e.summarise(d)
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
