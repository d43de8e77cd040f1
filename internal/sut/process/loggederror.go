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

// Logged is the most frequent of the worst errors of a log. The zero value means that there is none.
type Logged struct {
	Text    string // of its first line: short, and inert (safe to print on a terminal)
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

// LoggedError returns the most frequent of the worst errors in the logs of the service's processes in a run's directory. The logs have
// their secrets masked.
func LoggedError(dir string) Logged { return countErrors(dir, maxErrors).mostFrequent() }

// LastException returns the last exception in the logs of the service's processes, or "" if LoggedError returns the
// same error. If several logs have exceptions, the last log by name counts.
func LastException(dir string) string { return lastException(dir, maxErrors) }

// lastException counts up to limit errors from the start of the logs.
func lastException(dir string, limit int) string {
	c := countErrors(dir, limit)
	frequent := c.mostFrequent()
	if c.incomplete { // the count stopped early, so its last exception is not the last of the logs
		c = countLastErrors(dir)
	}
	if c.lastException == nil || c.incomplete {
		return ""
	}
	if text := inert(c.lastException.Text, maxErrorBytes); text != frequent.Text {
		return text
	}
	return ""
}

func countErrors(dir string, limit int) *errorCounter {
	var c errorCounter
	eachLog(dir, func(log *os.File) { c.read(log, limit, new(errorFinder).find) })
	return &c
}

// countLastErrors counts the errors at the end of each log. The count is incomplete if a log has reached maxLog, since
// the later output was not kept.
func countLastErrors(dir string) *errorCounter {
	var c errorCounter
	eachLog(dir, func(log *os.File) {
		size, err := log.Seek(0, io.SeekEnd)
		c.incomplete = c.incomplete || err != nil || size >= maxLog
		start := max(0, size-logEndBytes)
		c.read(io.NewSectionReader(log, start, size-start), maxErrors, new(errorFinder).find)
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
	c.read(log, maxErrors, func(line string) (string, bool) {
		// A line ends like this: [pid] [application] user@database ERROR:  text
		session, rest, _ := strings.Cut(line, "@"+database+" ")
		level, text, _ := strings.Cut(rest, ":  ")
		isError := level == "ERROR" || level == "FATAL"
		isOwn := strings.Contains(session, "] [spillway")
		if database == "" || !isError {
			return "", false
		}
		if isOwn || consequence.MatchString(text) {
			return "", false
		}
		return mask(text), true
	})
	return c.mostFrequent()
}

// variablePart matches what may differ between repeats of one error, such as an id.
var variablePart = regexp.MustCompile(`[\w-]*\d[\w-]*`)

// errorCounter counts errors by kind. Errors of one kind have the same text but for its variable parts. An exception is
// an error with the name of its type, such as KeyError.
type errorCounter struct {
	kinds      map[string]*Logged // by cleanedError.key
	total      int
	incomplete bool // a part of a log was not counted
	worst      severity
	// Among the errors of that severity: the most frequent kind of exception, and that of the other errors.
	topException, topOther *Logged
	lastException          *Logged

	previous cleanedError // saves cleaning an error that is logged many times in a row
}

// cleanedError is an error as it is quoted and counted.
type cleanedError struct {
	original string
	text     string // inert, and without the values of rows
	key      string // the start of text, without its variable parts
}

// cleanError prepares an error for counting. The text stays longer than a quote, since later steps remove parts of it.
func cleanError(original string) cleanedError {
	start := original[:min(len(original), 4*maxErrorBytes)]
	text := inert(withoutRows(start), 2*maxErrorBytes)
	key := variablePart.ReplaceAllString(text, "0")
	// Repeats with ids of different lengths are cut off at different words, so the key must end well before that cut.
	key = key[:min(len(key), maxErrorBytes)]
	return cleanedError{original: original, text: text, key: key}
}

// read counts the errors that find returns for the lines of a log, up to a total of limit. find returns "" for a line without an error.
func (c *errorCounter) read(log io.Reader, limit int, find func(line string) (text string, isException bool)) {
	limited := &io.LimitedReader{R: log, N: maxLog}
	lines := bufio.NewReaderSize(limited, maxLineBytes)
	inLongLine := false // ReadLine returns a long line in pieces, of which only the first is searched
	for c.total < limit {
		line, more, err := lines.ReadLine()
		if err != nil {
			break
		}
		if !inLongLine {
			c.addLine(string(line), find)
		}
		inLongLine = more
	}
	c.incomplete = c.incomplete || limited.N == 0 || c.total == limit
}

// addLine counts the error of a line, unless there has been a worse one.
func (c *errorCounter) addLine(line string, find func(line string) (text string, isException bool)) {
	text, isException := find(line)
	if text == "" {
		return
	}
	c.total++
	switch s := severityOf(line); {
	case s < c.worst:
		return
	case s > c.worst:
		*c = errorCounter{worst: s, total: c.total, incomplete: c.incomplete}
	}
	c.add(text, isException)
}

func (c *errorCounter) add(text string, isException bool) {
	if text != c.previous.original {
		c.previous = cleanError(text)
	}
	cleaned := c.previous
	if cleaned.text == "" {
		return
	}
	kind, hasRoom := c.kindOf(cleaned)
	if !hasRoom {
		if isException {
			c.lastException = &Logged{Text: cleaned.text}
		}
		return
	}
	kind.Count++
	if isException {
		c.lastException = kind
		c.topException = moreFrequent(c.topException, kind)
	} else {
		c.topOther = moreFrequent(c.topOther, kind)
	}
}

// kindOf returns the kind of an error. It adds a new kind if maxErrorKinds leaves room for it.
func (c *errorCounter) kindOf(e cleanedError) (kind *Logged, hasRoom bool) {
	if kind = c.kinds[e.key]; kind != nil {
		return kind, true
	}
	if len(c.kinds) == maxErrorKinds {
		return nil, false
	}
	if c.kinds == nil {
		c.kinds = map[string]*Logged{}
	}
	kind = &Logged{Text: e.text}
	c.kinds[e.key] = kind
	return kind, true
}

// moreFrequent returns the more frequent kind. In a tie the later wins, since a Java trace ends with its cause.
func moreFrequent(earlier, later *Logged) *Logged {
	if earlier == nil || later.Count >= earlier.Count {
		return later
	}
	return earlier
}

// mostFrequent returns the most frequent exception, unless another error is more than twice as frequent. The line
// that announces an exception says less than the exception, but may be logged a little more often.
func (c *errorCounter) mostFrequent() Logged {
	most := c.topException
	otherDominates := most != nil && c.topOther != nil && c.topOther.Count > 2*most.Count
	if most == nil || otherDominates {
		most = c.topOther
	}
	if most == nil {
		return Logged{}
	}
	return Logged{Text: inert(most.Text, maxErrorBytes), Count: most.Count, AtLeast: c.incomplete}
}
