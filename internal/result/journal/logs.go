package journal

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"spillway/internal/input/textfile"
	"spillway/internal/secret"
)

// Limits of the search in a service's logs.
const (
	maxLogSize    = 128 << 20 // bytes; a run keeps 32 MiB of each log, which is 64 MiB in UTF-16
	maxLogLines   = 40
	maxLineLength = 1000 // bytes shown of a line
)

// distinctDigits is the length from which a number in a log is unlikely to be anything but the key.
const distinctDigits = 8

// A run marks a log that exceeded its limit with logTruncated. Logs that an earlier release stored
// have oldLogTruncated.
const (
	logTruncated    = " more bytes were omitted)"
	oldLogTruncated = " more bytes were left out)"
)

// Log holds the lines of a service's logs that contain the id or the key of a message.
type Log struct {
	Key     string    `json:"key,omitempty"` // business key that was searched for in addition to the id
	Files   []string  `json:"files"`         // files that were searched
	Matches int64     `json:"matches"`       // number of matching lines
	Lines   []LogLine `json:"lines"`         // the first maxLogLines matches
	Notes   []string  `json:"notes"`         // what could not be searched
}

// LogLine is a line of a log, shortened if it is long.
type LogLine struct {
	File string `json:"file"`
	Line int    `json:"line"` // 1-based
	Text string `json:"text"`
}

// ServiceLogs returns the names of the logs of a service's processes in a run's directory.
func ServiceLogs(dir string) []string {
	names, _ := fs.Glob(os.DirFS(dir), "service-[0-9]*.log") // the pattern is valid
	return names
}

// searchLogs searches for a part of an id, in lower and upper case, with and without dashes, and
// for a key as a whole word. It returns nil if there are no logs.
func searchLogs(dir, id, key string) *Log {
	names := ServiceLogs(dir)
	if len(names) == 0 {
		return nil
	}
	compact := compactID(id)
	spellings := [][]byte{[]byte(id), []byte(strings.ToUpper(id)), []byte(compact), []byte(strings.ToUpper(compact))}
	l := &Log{Key: key, Files: []string{}, Lines: []LogLine{}, Notes: []string{}}
	if len(key) < distinctDigits && sequenceNumber.MatchString(key) {
		l.Notes = append(l.Notes, "The key is a short number, so a line may match by chance.")
	}
	for _, name := range names {
		text, err := readLog(filepath.Join(dir, name))
		if err != nil {
			l.Notes = append(l.Notes, fmt.Sprintf("%s was not searched: %v.", name, err))
			continue
		}
		l.search(name, text, spellings)
	}
	return l
}

func readLog(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a pipe may never end
		return nil, fs.ErrInvalid
	}
	data, err := textfile.ReadFile(path, maxLogSize)
	return textfile.Bytes(data), err
}

func (l *Log) search(name string, text []byte, spellings [][]byte) {
	l.Files = append(l.Files, name)
	if bytes.Contains(text, []byte(logTruncated)) || bytes.Contains(text, []byte(oldLogTruncated)) {
		l.Notes = append(l.Notes, name+" was truncated during the run, so later lines are missing.")
	}
	number := 0
	key := []byte(l.Key)
	for line := range bytes.Lines(text) {
		number++
		offset := indexWord(line, key)
		for _, id := range spellings {
			offset = max(offset, bytes.Index(line, id))
		}
		if offset < 0 {
			continue
		}
		l.Matches++
		if len(l.Lines) < maxLogLines {
			l.Lines = append(l.Lines, LogLine{File: name, Line: number, Text: excerpt(line, offset)})
		}
	}
}

// excerpt returns a line, or the part of a long line around an offset.
func excerpt(line []byte, offset int) string {
	line = bytes.TrimRight(line, "\n")
	start := max(0, min(offset-maxLineLength/2, len(line)-maxLineLength))
	end := min(len(line), start+maxLineLength)
	text := secret.Mask("", strings.ToValidUTF8(string(line[start:end]), "\uFFFD"))
	if start > 0 {
		text = "…" + text
	}
	if end < len(line) {
		text += "…"
	}
	return text
}
