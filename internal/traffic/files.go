package traffic

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/postgres/migration"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
	"spillway/loadgen/captured"
)

// Files holds the files that a profile refers to, keyed by the name in the profile: recorded
// arrival times, message bodies, broker definitions and SQL.
type Files map[string]File

// File is the content of one file.
type File struct {
	recording.Arrivals
	SHA256 string // hexadecimal; identifies the input when a run is repeated
	text   []byte // raw content; nil for a file of arrival times

	captured []captured.Message // set for a file of captured messages
	script   *migration.Script  // set for an entry of setup.sql or setup.seed

	// The next three fields are for files whose copy, as stored with a run, omits or masks
	// credentials.
	isDefinitions bool                            // the file is setup.definitions
	reread        func(path string) (File, error) // reads another file of the same kind; nil if a plain checksum will do
	isReducedCopy bool                            // the file is such a stored copy, and SHA256 is the original's

	path      string
	statement string // follows the name of a file of arrival times, such as ":2=time_ms"
	overLimit bool   // the file was rejected because it would have exceeded maxArrivals
}

// maxArrivals bounds the number of arrivals in all files together: twice the limit of one file, or
// 160 MB.
const maxArrivals = 2 * arrival.MaxReplay

var errTooManyArrivals = fmt.Errorf("the arrival files have more than %s arrivals in total; use shorter ones", result.NumberText(maxArrivals))

// inOneLine joins the choices of a question, since a problem of a profile has one line.
var inOneLine = strings.NewReplacer("\n  ", " ", "\n", ". ")

// Reader returns a profile.Check that reads the profile's files into fs. Relative names are
// resolved against dir. The check runs before anything is started, and reports a bad file as a
// problem of the profile. Profiles that run together share their files, so a name must refer to the
// same content in each.
func (fs Files) Reader(dir string) profile.Check {
	return func(p *profile.Profile, report func(path, message string)) {
		for i, span := range settings.Spans(&p.Load) {
			part := p.Load.Shape[i]
			if part.Kind != profile.PartReplay || part.File == "" {
				continue
			}
			err := fs.read(part.File, dir, fs.readArrivals)
			if err == nil {
				err = fs[part.File].checkUnit(span)
			}
			if err != nil {
				problem := inOneLine.Replace(recording.FirstProblem(err).Error())
				report(fmt.Sprintf("load.shape.%d.file", i), profile.Printable(part.File)+": "+problem)
			}
		}
		fs.readTexts(p, dir, report)
	}
}

// checkUnit returns an error if the time unit was guessed and looks wrong: some arrivals fall after
// span, the length of the part of load.shape that replays the file, and the times are integers or
// average under one per second. A recording in milliseconds would otherwise pass as a run of a few
// messages.
func (f File) checkUnit(span time.Duration) error {
	within := f.arrivalsWithin(span)
	sparse := float64(within) < span.Seconds()
	mayBeSmallerUnit := f.Whole || sparse
	if !f.Guessed || within == len(f.Times) || !mayBeSmallerUnit {
		return nil
	}
	return fmt.Errorf("are the times in %s seconds? then %d of %d arrivals come after the part's end at %v; end the file's name with :%d=time_s if they are, or with time_ms, time_us or time_ns",
		f.Column, len(f.Times)-within, len(f.Times), span, f.ColumnNumber)
}

// arrivalsWithin returns how many arrivals are due in the first span of the recording.
func (f File) arrivalsWithin(span time.Duration) int {
	n, _ := slices.BinarySearch(f.Times, span)
	return n
}

// Describe returns one line per file on how it was read, including any arrivals that fall after the
// end of their part of load.shape.
func (fs Files) Describe(p *profile.Profile) (lines []string) {
	for i, span := range settings.Spans(&p.Load) {
		if part := p.Load.Shape[i]; part.Kind == profile.PartReplay && len(fs[part.File].Times) > 0 {
			lines = append(lines, profile.Printable(part.File)+": "+fs[part.File].describe(span))
		}
	}
	if messages := fs[p.Message.Body].captured; messages != nil {
		lines = append(lines, profile.Printable(p.Message.Body)+": "+describeCaptured(messages))
	}
	if text := fs.bodyWarning(p).Message(); text != "" {
		lines = append(lines, "warning: "+text)
	}
	for _, name := range p.Setup.Scripts() {
		if script := fs.Script(name); script != nil && !script.Verbatim() {
			lines = append(lines, profile.Printable(name+": "+script.String()))
		}
	}
	return lines
}

func (f File) describe(span time.Duration) string {
	n := len(f.Times)
	text := fmt.Sprintf("%d arrivals in %v, read from %s as %s", n, f.Times[n-1], f.Column, f.Unit)
	for _, note := range f.Notes {
		text += "; " + note
	}
	if f.Whole && f.Moments < n {
		text += fmt.Sprintf("; its times are whole seconds, so they come in %d bursts, each at the beginning of its second", f.Moments)
	}
	if skipped := n - f.arrivalsWithin(span); skipped > 0 {
		text += fmt.Sprintf("; arrivals skipped because they come after the part's end at %v: %d", span, skipped)
	}
	return text
}

var errTwoFiles = errors.New("both profiles use this name, for files with different content")

func (fs Files) read(name, dir string, readFile func(path string) (File, error)) error {
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if earlier, wasRead := fs[name]; wasRead {
		if earlier.path+earlier.statement == path {
			return nil
		}
		other, err := earlier.readSameKind(strings.TrimSuffix(path, earlier.statement))
		switch {
		case err != nil:
		case other.SHA256 != earlier.SHA256:
			err = fmt.Errorf("%w: %s and %s; to compare them, give the changed file a new name, in its profile too; "+
				"if the first is a gate's baseline, use --base REF, which gives each side its own files, or accept the change with --accept REASON", errTwoFiles, profile.Printable(earlier.path), profile.Printable(path))
		case earlier.isReducedCopy: // prefer the original, which has the passwords that the service may need
			fs[name] = other
		}
		return err
	}
	file, err := readFile(path)
	fs[name] = file
	fs.preferOriginalScripts()
	return err
}

// preferOriginalScripts replaces each masked copy of SQL whose original has been read under another name, as in a gate
// with a baseline. The service may need its passwords.
func (fs Files) preferOriginalScripts() {
	for name, kept := range fs {
		for _, other := range fs {
			if kept.script != nil && kept.isReducedCopy && !other.isReducedCopy && other.script != nil && other.SHA256 == kept.SHA256 {
				kept.script = other.script
				fs[name] = kept
			}
		}
	}
}

// readArrivals reads a table of arrivals, unless that would exceed maxArrivals.
func (fs Files) readArrivals(path string) (File, error) {
	capacity := fs.remainingCapacity()
	if capacity <= 0 {
		return File{path: path, overLimit: true}, errTooManyArrivals
	}
	file, err := readReplay(path)
	if len(file.Times) > capacity {
		return File{path: path, overLimit: true}, errTooManyArrivals
	}
	return file, err
}

// remainingCapacity returns how many more arrivals may be read. It is 0 once a file was rejected,
// so that no further file is read in vain.
func (fs Files) remainingCapacity() int {
	capacity := maxArrivals
	for _, r := range fs {
		if r.overLimit {
			return 0
		}
		capacity -= len(r.Times)
	}
	return capacity
}

// splitErrors returns the errors that were joined into err, or nil for nil.
func splitErrors(err error) []error {
	var joined interface{ Unwrap() []error }
	switch {
	case err == nil:
		return nil
	case errors.As(err, &joined):
		return joined.Unwrap()
	default:
		return []error{err}
	}
}

// readReplay reads a file whose name may end in a statement.
func readReplay(name string) (r File, err error) {
	r.path, r.statement = recording.SplitName(name)
	file, err := os.Open(r.path)
	if err != nil {
		return r, err
	}
	defer file.Close()

	if r.Arrivals, err = recording.ReadArrivals(file, r.statement); err != nil {
		return r, err
	}
	r.SHA256, err = fileChecksum(r.path)
	return r, err
}

// Shape returns the rate of a load over time, with its warm-up.
func (fs Files) Shape(l *profile.Load) (arrival.Shape, error) {
	return settings.Shape(l, fs.replayShape)
}

// replayShape returns a shape that replays a file for exactly span. Later arrivals are dropped, and
// the rate is 0 after the last one.
func (fs Files) replayShape(name string, span time.Duration) (arrival.Shape, error) {
	times := fs[name].Times
	n := fs[name].arrivalsWithin(span)
	if n == 0 {
		return nil, fmt.Errorf("%s has no arrival within %v: %w", profile.Printable(name), span, arrival.ErrNoTimes)
	}
	played, err := arrival.NewReplay(times[:n])
	if err != nil || played.Span() == span {
		return played, err
	}
	rest, err := arrival.NewFlat(0, span-played.Span())
	if err != nil {
		return nil, err
	}
	return arrival.NewSequence(played, rest)
}

// namedFile is a profile key that names a file, with a pointer to its value.
type namedFile struct {
	key  string
	name *string
}

// path returns the name without the statement that a replay may have.
func (f namedFile) path() string {
	if !strings.HasPrefix(f.key, "load.shape.") {
		return *f.name
	}
	path, _ := recording.SplitName(*f.name)
	return path
}

// filesOf returns the keys of a profile that name a file.
func filesOf(p *profile.Profile) []namedFile {
	files := textFiles(p)
	for i := range p.Load.Shape {
		if name := &p.Load.Shape[i].File; *name != "" {
			files = append(files, namedFile{fmt.Sprintf("load.shape.%d.file", i), name})
		}
	}
	return files
}

// UsedBy returns the name, checksum and number of arrivals of each file that a profile names, sorted by
// name.
func (fs Files) UsedBy(p *profile.Profile) []result.Replay {
	files := filesOf(p)
	return slices.DeleteFunc(fs.listAll(), func(r result.Replay) bool {
		return !slices.ContainsFunc(files, func(f namedFile) bool { return *f.name == r.File })
	})
}

// listAll returns all files that were read, sorted by name.
func (fs Files) listAll() []result.Replay {
	out := []result.Replay{}
	for name, r := range fs {
		out = append(out, result.Replay{File: name, SHA256: r.SHA256, Arrivals: int64(len(r.Times))})
	}
	slices.SortFunc(out, func(a, b result.Replay) int { return cmp.Compare(a.File, b.File) })
	return out
}

// FileNamesByKey returns the files that a profile names, by profile key, such as "message.body".
func FileNamesByKey(p *profile.Profile) map[string]string {
	names := map[string]string{}
	for _, f := range filesOf(p) {
		names[f.key] = *f.name
	}
	return names
}
