package load

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/postgres/migration"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
	"spillway/loadgen/captured"
)

// Files are those that a profile names, by the name that it uses: arrival times, and the texts that a service of the user's own needs.
type Files map[string]File

// File is what was read of one file.
type File struct {
	arrival.Recording
	SHA256 string // of the file, in hexadecimal: what a result is repeated with
	text   []byte // of one that is no table of arrivals

	captured []captured.Message // of a file of such
	script   *migration.Script  // of an entry of setup.sql

	// Of files whose kept copy is not the same bytes.
	definitions bool                            // it is setup.definitions
	reread      func(path string) (File, error) // how it was read
	reduced     bool                            // it is such a copy, and SHA256 is that of the original

	path    string
	refused bool // since there was no room for it
}

// maxArrivals bounds the arrivals of all files that are read together: twice what one may have, 160 MB in all.
const maxArrivals = 2 * arrival.MaxReplay

var errTooMany = fmt.Errorf("the files of arrivals have more than %s together; play shorter ones", result.NumberText(maxArrivals))

// Reader returns a check of profiles that reads the files which they name, and keeps what it read. Relative names count from
// folder. It is done before anything is started, and every bad line is a problem of the profile. Profiles that are run together share
// their files, so one name cannot mean two; copies of one are the same.
func (all Files) Reader(folder string) profile.Check {
	return func(p *profile.Profile, report func(path, message string)) {
		for i, span := range settings.Spans(&p.Load) {
			part := p.Load.Shape[i]
			if part.Kind != profile.PartReplay || part.File == "" {
				continue
			}
			err := all.read(part.File, folder, all.readArrivals)
			if err == nil {
				err = all[part.File].unclear(span)
			}
			for _, problem := range each(err) {
				report(fmt.Sprintf("load.shape.%d.file", i), fmt.Sprintf("%s: %v", profile.Printable(part.File), problem))
			}
		}
		all.readTexts(p, folder, report)
	}
}

// unclear reports a unit that was guessed and looks wrong: arrivals lie after the part's end, and the numbers are whole, or too far apart for
// a load. Whoever recorded milliseconds would otherwise see a run of a few messages pass.
func (r File) unclear(span time.Duration) error {
	within := r.within(span)
	thin := float64(within) < span.Seconds()
	if !r.Guessed || within == len(r.Times) || !r.Whole && !thin {
		return nil
	}
	return fmt.Errorf("are the times in %s seconds? then %d of %d arrivals come after the part's end at %v; name the column time_s if they are, or time_ms, time_us or time_ns",
		r.Column, len(r.Times)-within, len(r.Times), span)
}

// within returns how many arrivals are due before a part of this length ends.
func (r File) within(span time.Duration) int {
	n, _ := slices.BinarySearch(r.Times, span)
	return n
}

// Describe says how the files of a profile were read, a line each, and what of them its parts have no time for.
func (all Files) Describe(p *profile.Profile) (lines []string) {
	for i, span := range settings.Spans(&p.Load) {
		if part := p.Load.Shape[i]; part.Kind == profile.PartReplay && len(all[part.File].Times) > 0 {
			lines = append(lines, profile.Printable(part.File)+": "+all[part.File].describe(span))
		}
	}
	if messages := all[p.Message.Body].captured; messages != nil {
		lines = append(lines, profile.Printable(p.Message.Body)+": "+describeCaptured(messages))
	}
	if text := all.bodyWarning(p); text != "" {
		lines = append(lines, "warning: "+text)
	}
	for _, name := range p.Setup.SQL {
		if script := all.Script(name); script != nil && !script.Verbatim() {
			lines = append(lines, profile.Printable(name+": "+script.String()))
		}
	}
	return lines
}

func (r File) describe(span time.Duration) string {
	n := len(r.Times)
	text := fmt.Sprintf("%d arrivals in %v, read from %s as %s", n, r.Times[n-1], r.Column, r.Unit)
	if r.Whole && r.Moments < n {
		text += fmt.Sprintf("; its times are whole seconds, so they come in %d bursts, each at the beginning of its second", r.Moments)
	}
	if left := n - r.within(span); left > 0 {
		text += fmt.Sprintf("; left out, as they come after the part's end at %v: %d", span, left)
	}
	return text
}

var errTwoFiles = errors.New("both profiles use this name, for files with different content")

func (all Files) read(name, folder string, how func(path string) (File, error)) error {
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(folder, path)
	}
	if known, read := all[name]; read {
		if known.path == path {
			return nil
		}
		other, err := known.readAlike(path)
		switch {
		case err != nil:
		case other.SHA256 != known.SHA256:
			err = fmt.Errorf("%w: %s and %s; to compare them, give the changed file a new name, in its profile too; "+
				"if the first is a gate's baseline and the change is intended, run gate with --accept REASON", errTwoFiles, profile.Printable(known.path), profile.Printable(path))
		case known.reduced: // the original has the passwords that the service may need
			all[name] = other
		}
		return err
	}
	one, err := how(path)
	all[name] = one
	return err
}

// readArrivals reads a table of arrivals, unless there is no room for more.
func (all Files) readArrivals(path string) (File, error) {
	room := all.room()
	if room <= 0 {
		return File{path: path, refused: true}, errTooMany
	}
	one, err := readReplay(path)
	if len(one.Times) > room {
		return File{path: path, refused: true}, errTooMany
	}
	return one, err
}

// room returns how many arrivals may still be read: none once a file was refused, so that no other is read for nothing.
func (all Files) room() int {
	room := maxArrivals
	for _, r := range all {
		if r.refused {
			return 0
		}
		room -= len(r.Times)
	}
	return room
}

// each returns the errors that were joined into one; none of nil.
func each(err error) []error {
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

func readReplay(path string) (r File, err error) {
	r.path = path
	file, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer file.Close()
	sum := sha256.New()
	if r.Recording, err = arrival.ReadReplay(io.TeeReader(file, sum)); err != nil {
		return r, err
	}
	r.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return r, nil
}

// part plays a file for as long as its part lasts: what was due later is left out, and after the last arrival comes nothing.
func (all Files) part(name string, span time.Duration) (arrival.Shape, error) {
	times, n := all[name].Times, all[name].within(span)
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

// namedFile is a key that names a file, and the place of that name in a profile.
type namedFile struct {
	key  string
	name *string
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

// Of says which files a profile names, in the order of their names.
func (all Files) Of(p *profile.Profile) []result.Replay {
	files := filesOf(p)
	return slices.DeleteFunc(all.report(), func(r result.Replay) bool {
		return !slices.ContainsFunc(files, func(f namedFile) bool { return *f.name == r.File })
	})
}

// report says which files were read.
func (all Files) report() []result.Replay {
	out := []result.Replay{}
	for name, r := range all {
		out = append(out, result.Replay{File: name, SHA256: r.SHA256, Arrivals: int64(len(r.Times))})
	}
	slices.SortFunc(out, func(a, b result.Replay) int { return cmp.Compare(a.File, b.File) })
	return out
}
