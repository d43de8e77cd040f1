package process

import (
	"cmp"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/result"
)

// This file quotes the end of a log.

// maxQuotedLine limits a line from the end of a log, in bytes.
const maxQuotedLine = 300

// errorLine matches the start of an error in the output of most runtimes.
var errorLine = regexp.MustCompile(`(?i)^[\w.]*(error|exception|panic)( \[\w+\])?:`)

// traceLine matches what follows an error in the output of Python, Node.js, Java, Go or a PostgreSQL driver.
var traceLine = regexp.MustCompile(`^(?:$|[\s}\[(-]|Require stack:|LINE \d|DETAIL:|HINT:|CONTEXT:|goroutine \d|created by |\S+\(.*\)$)`)

// startsError reports whether a line has the name or the start of an error.
func startsError(line string) bool {
	return errorLine.MatchString(line) || namedError.MatchString(line) || wrappedError.MatchString(line)
}

// lastWords returns what best explains the exit of a process. If its output ends with an error and its stack trace or
// footer, that is the error. Otherwise it is "WORST ERROR ... LAST LINE", or the last line alone.
func (l *log) lastWords() string {
	last := l.String()
	lines := l.file.lastLines()
	if ending := endingError(lines, last); ending != "" {
		return quoteLine(ending)
	}
	var finder errorFinder
	var logged string
	worst := warning // a routine line explains no exit
	for _, line := range lines {
		text, _ := finder.find(line)
		if text == "" || severityOf(line) < worst {
			continue
		}
		worst = severityOf(line)
		logged = text
		if line == last {
			logged = "" // the last line is itself the error, so do not quote it twice
		}
	}
	return result.Joined(" "+omitted+" ", quoteLine(logged), quoteLine(last))
}

// endingError returns the error that only a trace or a footer follows, or "".
func endingError(lines []string, last string) string {
	endsWithFooter := hasFooter(last) // any text, such as an SQL statement, may stand between an error and its footer
	for _, line := range slices.Backward(lines) {
		isError := startsError(line) && severityOf(line) == failure
		if isError && !strings.ContainsAny(line[:1], " \t") && withoutFooter(line) != "" {
			return cmp.Or(namedError.FindString(line), line)
		}
		if !endsWithFooter && line != last && !traceLine.MatchString(line) {
			break
		}
	}
	return ""
}

func quoteLine(line string) string {
	line, _, _ = strings.Cut(line, `\n `) // a trace in a JSON string
	return inert(withoutRows(cmp.Or(withoutFooter(line), line)), maxQuotedLine)
}

// readEnd returns the last lines of a log that lie after an offset, or nil.
func readEnd(path string, offset int64) []string {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)                                                          // 0 after an error
	data, _ := io.ReadAll(io.NewSectionReader(file, max(offset, size-logEndBytes), logEndBytes)) // a partial read is still useful
	text := strings.TrimSpace(strings.ToValidUTF8(string(data), ""))
	if text == "" {
		return nil
	}
	return strings.Split(text, "\n")
}

// LoggedLine quotes a matching line near the end of a service's logs in a run's directory, or returns "".
func LoggedLine(dir string, pattern *regexp.Regexp) (quote string) {
	eachLog(dir, func(log *os.File) {
		lines := readEnd(log.Name(), 0)
		if i := slices.IndexFunc(lines, pattern.MatchString); i >= 0 {
			quote = quoteLine(lines[i])
		}
	})
	return quote
}

// LogEnd returns the end of the log of a service's process, indented and without the values of rows.
func LogEnd(path string) string { return lastLines(path, quotable) }

// quotable returns what may be shown of a line. Of a line that is a JSON document, that is only its error.
func quotable(line string) string {
	if strings.HasPrefix(line, `{"`) {
		line, _ = errorIn(line)
		line, _, _ = strings.Cut(line, `\n `)
	}
	return withoutRows(line)
}

// lastLines returns the last maxLines lines of a log, indented, with filter applied to each. If a long stack trace has
// pushed the error out of them, it returns the error's line, "..." and only the last afterError lines.
func lastLines(path string, filter func(line string) string) string {
	const maxLines, afterError = 15, 2
	lines := readEnd(path, 0)
	before := lines[:max(0, len(lines)-maxLines)]
	shown := lines[max(0, len(lines)-maxLines):]
	if i := slices.IndexFunc(before, startsError); i >= 0 && !slices.ContainsFunc(shown, startsError) {
		shown = append([]string{before[i], omitted}, shown[maxLines-afterError:]...)
	}
	for i, line := range shown {
		shown[i] = "  " + inert(filter(line), maxQuotedLine)
	}
	return strings.Join(slices.DeleteFunc(shown, func(line string) bool { return strings.TrimSpace(line) == "" }), "\n")
}
