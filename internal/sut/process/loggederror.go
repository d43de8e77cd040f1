package process

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"spillway/internal/result"
)

// Logged is the most frequent error of a log. The zero value means that there is none.
type Logged struct {
	Text    string // short and inert; what differs between its repeats is left out
	Count   int
	AtLeast bool // a part of the log was not counted
}

// Quote returns a clause that says how often a program logged the error, or "" if there is none.
func (l Logged) Quote(who string) string {
	times := result.Plural(l.Count, "time")
	switch {
	case l.Count == 0:
		return ""
	case l.AtLeast:
		times = "at least " + times
	case l.Count == 1:
		times = "once"
	}
	return who + " logged " + times + ": " + l.Text
}

const (
	maxErrors     = 20_000 // counting stops here; this many take up to a second
	maxErrorKinds = 1000
	maxErrorBytes = 200
	maxLineBytes  = 4096     // the rest of a longer line is skipped
	logEndBytes   = 64 << 10 // searched for the last exception if a log has too many errors to count
)

// LoggedError returns the most frequent error in the logs of the service's processes in a run's directory. The logs have
// their secrets masked.
func LoggedError(dir string) Logged { return countErrors(dir).mostFrequent() }

// LastException returns the last exception in the logs of the service's processes, or "" if LoggedError returns the
// same error. If several logs have exceptions, the last log by name counts.
func LastException(dir string) string {
	c := countErrors(dir)
	frequent := c.mostFrequent()
	if c.incomplete {
		c = countLastErrors(dir)
	}
	if c.last == nil || c.incomplete {
		return ""
	}
	if text := inert(c.last.Text, maxErrorBytes); text != frequent.Text {
		return text
	}
	return ""
}

func countErrors(dir string) *errorCounter {
	var c errorCounter
	eachLog(dir, func(log *os.File) { c.read(log, new(errorFinder).find) })
	return &c
}

// countLastErrors counts the errors at the end of each log. A full log lacks its end.
func countLastErrors(dir string) *errorCounter {
	var c errorCounter
	eachLog(dir, func(log *os.File) {
		size, err := log.Seek(0, io.SeekEnd)
		c.incomplete = c.incomplete || err != nil || size >= maxLog
		start := max(0, size-logEndBytes)
		c.read(io.NewSectionReader(log, start, size-start), new(errorFinder).find)
	})
	return &c
}

// eachLog reads the logs of the service's processes in a run's directory.
func eachLog(dir string, read func(log *os.File)) {
	entries, _ := os.ReadDir(dir) // without logs, there is nothing to quote
	for _, e := range entries {
		isAuxiliary := e.Name() == "service-setup.log" || strings.HasPrefix(e.Name(), "service-"+companionPrefix)
		if isLog, _ := filepath.Match(Logs, e.Name()); !isLog || isAuxiliary {
			continue
		}
		if file, err := os.Open(filepath.Join(dir, e.Name())); err == nil {
			read(file)
			_ = file.Close() // it was only read
		}
	}
}

// consequence matches the errors of PostgreSQL that follow from another one, or from a stop.
var consequence = regexp.MustCompile(`^(?:current transaction is aborted|terminating connection due to|the database system is|connection to client lost|canceling statement due to user)`)

// DatabaseError returns the most frequent error about a database in the log of the stack's PostgreSQL, whose lines name
// application, user and database. It leaves out spillway's own sessions. mask masks the secrets of a line.
func DatabaseError(log io.Reader, database string, mask func(string) string) Logged {
	var c errorCounter
	c.read(log, func(line string) (string, bool) {
		session, rest, _ := strings.Cut(line, "@"+database+" ")
		level, text, _ := strings.Cut(rest, ":  ")
		isError := level == "ERROR" || level == "FATAL"
		isOwn := strings.Contains(session, "] [spillway")
		if database == "" || !isError || isOwn || consequence.MatchString(text) {
			return "", false
		}
		return mask(text), true
	})
	return c.mostFrequent()
}

// variablePart matches what may differ between repeats of one error, such as an id.
var variablePart = regexp.MustCompile(`[\w-]*\d[\w-]*`)

// errorCounter counts errors by their text without its variable parts.
type errorCounter struct {
	kinds      map[string]*Logged
	total      int
	incomplete bool
	// The most frequent errors with and without a name. Of equally frequent ones the later wins, since a Java trace ends
	// with its cause.
	named, other *Logged
	last         *Logged // the last error with a name

	previous cleanedError // saves cleaning an error that is logged many times in a row
}

// cleanedError is an error as it is quoted and counted.
type cleanedError struct {
	original string
	text     string // inert, and without the values of rows
	key      string // the start of text, without its variable parts
}

func cleanError(original string) cleanedError {
	text := inert(withoutRows(original[:min(len(original), 4*maxErrorBytes)]), 2*maxErrorBytes)
	key := variablePart.ReplaceAllString(text, "0")
	key = key[:min(len(key), maxErrorBytes/2)] // well before the end of text, which depends on the length of its ids
	return cleanedError{original: original, text: text, key: key}
}

// read counts the errors that find returns for the lines of a log.
func (c *errorCounter) read(log io.Reader, find func(line string) (text string, named bool)) {
	limited := &io.LimitedReader{R: log, N: maxLog}
	lines := bufio.NewReaderSize(limited, maxLineBytes)
	for inLongLine := false; c.total < maxErrors; {
		line, more, err := lines.ReadLine()
		if err != nil {
			break
		}
		if !inLongLine {
			c.add(find(string(line)))
		}
		inLongLine = more
	}
	c.incomplete = c.incomplete || limited.N == 0 || c.total == maxErrors
}

func (c *errorCounter) add(text string, named bool) {
	if text == "" {
		return
	}
	c.total++
	if text != c.previous.original {
		c.previous = cleanError(text)
	}
	text = c.previous.text
	key := c.previous.key
	kind := c.kinds[key]
	switch {
	case text == "":
		return
	case kind == nil && len(c.kinds) == maxErrorKinds:
		if named {
			c.last = &Logged{Text: text}
		}
		return
	case kind == nil:
		if c.kinds == nil {
			c.kinds = map[string]*Logged{}
		}
		kind = &Logged{Text: text}
		c.kinds[key] = kind
	}
	kind.Text = commonWords(kind.Text, text)
	most := &c.other
	if named {
		most = &c.named
		c.last = kind
	}
	kind.Count++
	if *most == nil || kind.Count >= (*most).Count {
		*most = kind
	}
}

// commonWords masks the words of text that differ in other: "order 17 failed" and "order 18 failed" give "order ...
// failed".
func commonWords(text, other string) string {
	if text == other {
		return text
	}
	words := strings.Split(text, " ")
	others := strings.Split(other, " ")
	for i := range words {
		if i >= len(others) || words[i] != others[i] {
			words[i] = omitted
		}
	}
	return strings.Join(words, " ")
}

// mostFrequent returns the most frequent named error, unless another error is more than twice as frequent. The line
// that announces an exception says less than the exception, but may be logged a little more often.
func (c *errorCounter) mostFrequent() Logged {
	most := c.named
	otherDominates := most != nil && c.other != nil && c.other.Count > 2*most.Count
	if most == nil || otherDominates {
		most = c.other
	}
	if most == nil {
		return Logged{}
	}
	return Logged{Text: inert(most.Text, maxErrorBytes), Count: most.Count, AtLeast: c.incomplete}
}
