package experiment

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"spillway/internal/experiment/service"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/stack"
)

// unfinishedPrefix starts the name of the folder that holds a run's files beside an earlier result, until they take its place.
const unfinishedPrefix = ".unfinished-"

// folder is where the files of a run go.
type folder struct {
	madeDir bool   // this run made it
	dir     string // the folder, or one in it beside an earlier result until there is a new one
}

// makeDir makes the run's folder and proves that it can be written, before any load. What an earlier run has left there stays until this one
// has a result (see takePlace), and what no run has left stays for ever: the run is refused if it would need the name.
func (r *run) makeDir() error {
	if _, err := os.Stat(r.o.Dir); err != nil {
		r.madeDir = true
	}
	if err := os.MkdirAll(r.o.Dir, 0o755); err != nil {
		return environment("results folder %s cannot be made: %w; %s", r.o.Dir, err, remedy(r.o.Dir, err))
	}
	if err := tryToWrite(r.o.Dir); err != nil {
		return environment("results folder %s cannot be written: %w; %s", r.o.Dir, err, remedy(r.o.Dir, err))
	}
	if name := foreign(r.o.Dir, profile.Marshal(r.o.Profile)); name != "" {
		return environment("results folder %s: its %s is not from a run, or was changed since; it is left alone, so give another folder with -o", r.o.Dir, name)
	}
	r.dir = r.o.Dir
	if isResult(filepath.Join(r.o.Dir, result.FileResult)) {
		r.dir = filepath.Join(r.o.Dir, unfinishedPrefix+r.o.RunID)
	}
	return nil
}

// CheckFolder says whether a run could write its files to a folder, before servers are started for it. It leaves nothing behind. The error
// wraps ErrEnvironment.
func CheckFolder(dir string) error {
	if err := tryToWrite(existing(dir)); err != nil {
		return environment("results folder %s cannot be written: %w; %s", dir, err, remedy(dir, err))
	}
	return nil
}

// existing returns the folder, or the nearest one above it that is there.
func existing(dir string) string {
	dir = filepath.Clean(dir)
	for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir); _, err = os.Stat(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// remedy says what helps where a results folder cannot be made or written. In the container of docker-compose.yml, which says who its user is,
// no other folder can be; its user has to be the owner of this one.
func remedy(dir string, err error) string {
	if os.Getenv("SPILLWAY_USER") == "" || !errors.Is(err, fs.ErrPermission) {
		return "give another with -o"
	}
	info, err := os.Stat(existing(dir))
	if err != nil {
		return "set SPILLWAY_USER to the owner of the folder, as user:group"
	}
	owner := info.Sys().(*syscall.Stat_t)
	return fmt.Sprintf("set SPILLWAY_USER=%d:%d, the owner of the folder, and start the container again", owner.Uid, owner.Gid)
}

// tryToWrite writes a page: an empty file can be made on a full disk, too.
func tryToWrite(dir string) error {
	file, err := os.CreateTemp(dir, ".write-test-")
	if err != nil {
		return err
	}
	_, err = file.Write(make([]byte, os.Getpagesize()))
	return errors.Join(err, file.Close(), os.Remove(file.Name()))
}

// foreign returns the first name in a folder that a run might write to and that no run has written; "" for none. text is the profile
// of the run, whose very copy may lie there.
func foreign(dir string, text []byte) string {
	names := []string{result.FileResult, result.FileProfile, result.FileSeries, result.FileReport, journal.FileMessages, journal.FileTimelines}
	for _, pattern := range []string{filepath.Join(result.DirLatency, "*.hlog"), filepath.Join(result.DirStackLogs, "*.log")} {
		paths, _ := fs.Glob(os.DirFS(dir), filepath.ToSlash(pattern)) // the patterns are sound
		names = append(names, paths...)
	}
	earlier := isResult(filepath.Join(dir, result.FileResult))
	for _, name := range names {
		path := filepath.Join(dir, name)
		info, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var ours bool
		switch {
		case err == nil && info.Mode().IsRegular() && info.Size() == 0 && filepath.Ext(name) == ".hlog": // a killed run has not flushed it
			ours = true
		case name == result.FileProfile:
			ours = isProfileOf(path, text, dir)
		case name == journal.FileMessages:
			ours = begins(path, messagesMark)
		case filepath.Ext(name) == ".log": // it says nothing of who has copied it
			ours = earlier || !isServerLog(name)
		default:
			ours = begins(path, marks[filepath.Ext(name)])
		}
		if !ours {
			return name
		}
	}
	return ""
}

// marks are what the files of runs have near their beginning, by the end of their names.
var marks = map[string]string{
	".json":  `"schema": "spillway.result/`,
	".csv":   "elapsed_seconds,phase,",
	".html":  `<meta name="generator" content="spillway">`,
	".hlog":  "#[spillway ",
	".jsonl": `"spillway.timelines/`,
}

// messagesMark starts the header of messages.csv.
const messagesMark = "id,problem,seq,"

// headBytes is how far marks are looked for.
const headBytes = 4096

// begins reports whether a file has a mark near its beginning.
func begins(path, mark string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // read only: nothing to lose
	head, err := io.ReadAll(io.LimitReader(file, headBytes))
	return err == nil && bytes.Contains(head, []byte(mark))
}

// isResult reports whether a file is the result of a run, of any version.
func isResult(path string) bool { return begins(path, marks[".json"]) }

// maxKeptProfile is more than any profile that a run writes.
const maxKeptProfile = 16 << 20

// isProfileOf reports whether a profile may be written over: it is the text itself, or what the run before has left beside its result.
func isProfileOf(path string, text []byte, dir string) bool {
	there, err := textfile.ReadFile(path, maxKeptProfile)
	if err != nil || bytes.Equal(there, text) {
		return err == nil
	}
	earlier, err := result.Read(dir)
	if err != nil {
		return false
	}
	p, err := profile.Parse(profile.Source{Data: there}, nil)
	if err != nil {
		return false
	}
	document, err := json.Marshal(p)
	if err != nil {
		return false
	}
	one, _ := profile.Recorded(document)
	other, _ := profile.Recorded(earlier.Profile)
	forgetFiles(one)
	forgetFiles(other)
	return one != nil && reflect.DeepEqual(one, other)
}

// forgetFiles leaves out of a profile's settings what its files are called: their copies beside a result may have other names.
func forgetFiles(settings map[string]any) {
	message, _ := settings["message"].(map[string]any)
	delete(message, "body")
	setup, _ := settings["setup"].(map[string]any)
	delete(setup, "definitions")
	scripts, _ := setup["sql"].([]any)
	clear(scripts) // their number still counts
	load, _ := settings["load"].(map[string]any)
	shape, _ := load["shape"].([]any)
	for _, part := range shape {
		if part, ok := part.(map[string]any); ok {
			delete(part, "file")
		}
	}
}

// isServerLog reports whether a run may have copied a log of that name: of a service, or of a node of it.
func isServerLog(name string) bool {
	service, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(name), ".log"), "-")
	return slices.Contains(stack.AllServices(), service)
}

// takePlace puts the files of this run, which has a result now, where those of an earlier one were. Without an earlier one they are there.
func (r *run) takePlace() error {
	if r.dir == r.o.Dir {
		return nil
	}
	logs, _ := fs.Glob(os.DirFS(r.o.Dir), result.DirStackLogs+"/*.log") // the pattern is sound
	old, _ := fs.Glob(os.DirFS(r.o.Dir), service.Logs)                  // the same
	// This run's report is made last, and it may have no journal.
	old = append(old, result.FileReport, journal.FileMessages, journal.FileTimelines)
	for _, name := range append(old, slices.DeleteFunc(logs, func(name string) bool { return !isServerLog(name) })...) {
		if err := os.Remove(filepath.Join(r.o.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	_ = os.Remove(filepath.Join(r.o.Dir, result.DirStackLogs)) // refused when something else is in it
	if err := moveFiles(r.dir, r.o.Dir); err != nil {
		return err
	}
	staged := r.dir
	r.dir = r.o.Dir
	failed, _ := filepath.Glob(filepath.Join(r.o.Dir, unfinishedPrefix+"*")) // a folder whose name is a pattern keeps them
	for _, dir := range failed {
		if onlyServiceLogs(dir) { // of runs that did not get to a result
			_ = os.RemoveAll(dir) // what stays there is in nobody's way
		}
	}
	return os.RemoveAll(staged)
}

// onlyServiceLogs reports whether nothing else is in a folder.
func onlyServiceLogs(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return !isServiceLog(entry) })
}

// isServiceLog reports whether the user's own service may have written it.
func isServiceLog(entry os.DirEntry) bool {
	matched, _ := filepath.Match(service.Logs, entry.Name()) // the pattern is sound
	info, err := entry.Info()
	return matched && err == nil && info.Size() > 0
}

// moveFiles moves every file below one folder to the same place below another, on the same disk.
func moveFiles(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		default:
			return os.Rename(path, filepath.Join(to, name))
		}
	})
}

// unmakeDir removes what a run without a result has made beside that of an earlier one, and its own folder if it is empty. What the user's own
// service has written stays until the next result: it may say why there is none.
func (r *run) unmakeDir() {
	if r.dir != "" && r.dir != r.o.Dir {
		entries, _ := os.ReadDir(r.dir) // none where the run did not get so far
		for _, entry := range entries {
			if !isServiceLog(entry) {
				_ = os.RemoveAll(filepath.Join(r.dir, entry.Name())) // what stays there is in nobody's way
			}
		}
		_ = os.Remove(r.dir) // refused when something is in it
	}
	if r.madeDir {
		for _, begun := range []string{result.FileSeries, result.DirLatency} {
			_ = os.RemoveAll(filepath.Join(r.o.Dir, begun)) // what stays there is in nobody's way
		}
		_ = os.Remove(r.o.Dir) // refused when something is in it
	}
}
