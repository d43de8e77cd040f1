package run

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/stack"
	"spillway/internal/sut/process"
	"spillway/internal/sys/owned"
)

// markers has, for each file of a run but its profile and logs, the text that every release writes near its start.
var markers = map[string]string{
	result.FileResult:             `"schema": "spillway.result/`,
	result.FileSeries:             "elapsed_seconds,phase,",
	result.FileReport:             report.PageMarker,
	result.DirLatency + "/*.hlog": "#[spillway ",
	journal.FileMessages:          "id,problem,seq,",
	journal.FileTimelines:         `"spillway.timelines/`,
}

// runFiles returns the files in dir whose names a run uses.
func runFiles(dir string) []string {
	names := append(logFiles(dir), result.FileProfile)
	for _, pattern := range slices.Sorted(maps.Keys(markers)) {
		names = append(names, glob(dir, pattern)...)
	}
	return names
}

// logFiles returns the logs of the user's service and of the servers.
func logFiles(dir string) []string {
	return append(glob(dir, process.Logs), serverLogs(dir)...)
}

// serverLogs returns the logs that a run has copied from a server or one of its nodes.
func serverLogs(dir string) []string {
	return slices.DeleteFunc(glob(dir, result.DirStackLogs+"/*.log"), func(name string) bool {
		service, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(name), ".log"), "-")
		return !slices.Contains(stack.AllServices(), service)
	})
}

func glob(dir, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
	return names
}

// isResult reports whether a file is the result of a run, in any schema version.
func isResult(path string) bool { return owned.HasMarker(path, markers[result.FileResult]) }

// checkReplaceable refuses a directory in which a run would replace a file that is known to be edited, or no run's.
// profileText is the run's profile; an identical copy of it may be replaced.
func checkReplaceable(dir owned.Dir, profileText []byte) error {
	for _, pattern := range slices.Sorted(maps.Keys(markers)) {
		if err := dir.Check(markers[pattern], glob(dir.Path, pattern)...); err != nil {
			return err
		}
	}

	unmarked := serverLogs(dir.Path)
	if stored, err := textfile.ReadFile(filepath.Join(dir.Path, result.FileProfile), int64(len(profileText))); err != nil || !bytes.Equal(stored, profileText) {
		unmarked = append(unmarked, glob(dir.Path, result.FileProfile)...)
	}
	if isResult(filepath.Join(dir.Path, result.FileResult)) {
		return dir.Check(owned.NoMarker, unmarked...)
	}
	return dir.CheckRecorded(unmarked...) // a run writes these only with its result
}
