package process

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// This file finds the error in one line of a log, and makes it safe to quote.

var (
	// errorHints is a quick filter: a line with none of these substrings, in any case, skips the regexps. 50 and 60
	// are Pino's levels for error and fatal.
	errorHints = strings.Fields(`err exception violation panic fatal critical fail :50 :60`)
	// namedError matches the name of an error and its message, anywhere in a line.
	namedError = regexp.MustCompile(`\b(?:(?:[\w.$]*(?:Error|Exception|Violation)|[\w.]+\.(?:errors|exceptions)\.\w+)(?: \[\w+\])?|panic|fatal error): \S.*`)
	// wrappedError matches a line of SQLAlchemy that starts with the name of its driver's error.
	wrappedError = regexp.MustCompile(`^\((?:[\w.]+\.errors\.\w+|[\w.]+(?:Error|Exception))\) \S.*`)
	// footerLine matches a line that a library or a tool adds to the error above: SQLAlchemy 1.3 to 2.1, psycopg,
	// Spring Boot, Maven, Node.js, npm and Rust.
	footerLine = regexp.MustCompile(`^(?:\[SQL: |Multiple connection attempts failed\.|Error starting ApplicationContext\.|` +
		`\[ERROR\] (?:To see the full stack trace|Re-run Maven|For more information|\[Help \d)|` +
		`Node\.js v\d[\d.]*$|npm (?:error|ERR!) A complete log|note: run with .RUST_BACKTRACE)`)
	// footerLinks begin the footers of SQLAlchemy and Pydantic, which may also follow the error in its line.
	footerLinks = []string{"(Background on this error at: ", "For further information visit "}
	// errorWord matches a word such as "error" or "failed". Its second half rules out a field whose value reports no
	// error: a number as in failed=0, "", <nil>, nil, null or false.
	errorWord = regexp.MustCompile(`(?:[a-z](?:Error|Exception|Violation)|\b(?i:error|err|fatal|critical|failed))\b(?:$|[^=:"]|"?[=:] ?(?:[^\s\d"<nf]|"[^"]|n[^iu]|f[^a]|fa[^l]))`)
	// levelWord matches the level of a line that has no fields, and noFailures a summary that reports none.
	levelWord  = regexp.MustCompile(`\b(?:TRACE|DEBUG|DBG|INFO|INF|WARNING|WARN|WRN|ERROR|ERR|CRITICAL|FATAL)\b|\[(?:debug|info|warning|warn|error)\]`)
	noFailures = regexp.MustCompile(`\b0 (?i:failed|errors?)\b`)
	// levelField and textField match fields of a line in JSON or logfmt. Pino's levels are numbers.
	levelField = regexp.MustCompile(`(?i)\b(?:level|levelname|lvl|severity)"?[=:] ?"?(\w+)`)
	textField  = regexp.MustCompile(`\b(msg|message|event|err|error|exception)(?:=|": ?)("(?:[^"\\]|\\.)+")`)
	// leadingTime matches the date and the time at the start of a line.
	leadingTime = regexp.MustCompile(`^(?:\[?\d[\d:/.,+TZ-]*[:/-][\d:/.,+TZ-]*\]?\s+)+`)
	// stopException matches the exceptions that the end of the run causes.
	stopException = regexp.MustCompile(`^\S*(?:Interrupted|Cancelled|Shutdown|KeyboardInterrupt|SystemExit|GeneratorExit)\w*(?::|$)`)
	// escapeSequence matches the ANSI sequences with which a program colours its output or sets a terminal's title.
	escapeSequence = regexp.MustCompile(`\x1b(?:\[[\d;:?]*[A-Za-z]|\][^\a\x1b]*(?:\a|\x1b\\))`)
)

// errorIn returns the error that a line reports, or "". named means that it has the name of an exception.
func errorIn(line string) (text string, named bool) {
	lower := strings.ToLower(line)
	if !slices.ContainsFunc(errorHints, func(hint string) bool { return strings.Contains(lower, hint) }) {
		return "", false
	}
	line = escapeSequence.ReplaceAllString(line, "")
	level := levelField.FindStringSubmatch(line)
	if level != nil {
		line = errorInFields(strings.ToLower(level[1]), line)
	}
	text = cmp.Or(namedError.FindString(line), wrappedError.FindString(line))
	named = text != ""
	switch {
	case named:
	case level != nil:
		text = line
	case strings.TrimLeft(line, " \t") != line: // an indented line is code that a stack trace quotes
	case errorWord.MatchString(withoutFooter(line)) && severityOf(line) > routine && !noFailures.MatchString(line):
		text = leadingTime.ReplaceAllString(line, "")
	}
	if causedByStop(text) {
		return "", false
	}
	return withoutFooter(text), named
}

// severity orders the lines of a log.
type severity int

const (
	routine severity = iota // INFO and below
	warning
	failure // ERROR and above, and a line without a level, such as an exception in a trace
)

// severityOf returns the severity of a line, by its first level before the name of an exception.
func severityOf(line string) severity {
	line = escapeSequence.ReplaceAllString(line, "")
	var level string
	if field := levelField.FindStringSubmatch(line); field != nil {
		level = field[1]
	} else if name := namedError.FindStringIndex(line); name != nil {
		level = levelWord.FindString(line[:name[0]])
	} else {
		level = levelWord.FindString(line)
	}
	switch strings.ToLower(strings.Trim(level, "[]")) {
	case "trace", "debug", "dbg", "info", "inf":
		return routine
	case "warning", "warn", "wrn":
		return warning
	default:
		return failure
	}
}

// causedByStop reports whether an error is one that the end of the run causes.
func causedByStop(text string) bool {
	return stopException.MatchString(text) || strings.Contains(text, "context canceled")
}

// withoutFooter cuts a line where a library or a tool begins to add to the error above.
func withoutFooter(line string) string {
	if footerLine.MatchString(line) {
		return ""
	}
	for _, link := range footerLinks {
		if before, _, found := strings.Cut(line, link); found {
			line = strings.TrimRight(before, " \t\n\f\r")
		}
	}
	return line
}

func hasFooter(line string) bool { return withoutFooter(line) != line }

// pythonException matches the line that ends a traceback.
var pythonException = regexp.MustCompile(`^[A-Za-z_][\w.<>]*(?:: .*)?$`)

// errorFinder finds the errors in the consecutive lines of one log.
type errorFinder struct {
	inTraceback bool
}

// find is errorIn, and also knows the exception that ends a traceback of Python, whatever its name.
func (f *errorFinder) find(line string) (text string, named bool) {
	endsTraceback := f.inTraceback && !strings.HasPrefix(line, " ")
	continuesTraceback := f.inTraceback && !endsTraceback
	f.inTraceback = continuesTraceback || strings.HasSuffix(line, "Traceback (most recent call last):")
	if endsTraceback && pythonException.MatchString(line) && !causedByStop(line) {
		return withoutFooter(line), true
	}
	return errorIn(line)
}

// errorInFields joins the texts of a structured line that has the level of an error, or is a warning about one.
func errorInFields(level, line string) string {
	var texts []string
	isError := slices.Contains([]string{"error", "err", "fatal", "panic", "critical", "50", "60"}, level)
	for _, field := range textField.FindAllStringSubmatch(line, -1) {
		text, err := strconv.Unquote(field[2])
		if err != nil {
			text = strings.Trim(field[2], `"`)
		}
		if text, _, _ = strings.Cut(text, "\n"); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
		warnsOfError := strings.HasPrefix(level, "warn") && strings.HasPrefix(field[1], "err")
		isError = isError || warnsOfError
	}
	if !isError {
		return ""
	}
	return strings.Join(texts, ": ")
}

var (
	// rowDetails matches the rest of a line from where PostgreSQL, a driver or SQLAlchemy lists a row.
	rowDetails = regexp.MustCompile(`(?i)\s*(?:\b(?:DETAIL"?[:=]|Failing row contains|Key \(.*\)=\(|CONTEXT: )|\[parameters: ).*| at character \d+$`)
	// rowValue captures what precedes a value in a message of PostgreSQL 18, or a JSON document.
	rowValue = regexp.MustCompile(`((?:invalid input [^:"]*|out of range|malformed \w+ literal): |\bvalue )\\?".*"|()\{\s*\\?["'].*`)
)

// withoutRows removes the values of rows and messages from a line, as far as they can be recognised.
func withoutRows(line string) string {
	return rowValue.ReplaceAllString(rowDetails.ReplaceAllString(line, ""), "${1}"+omitted)
}

// omitted stands for a part of a quotation.
const omitted = "..."

// inert returns at most limit bytes of a line, without anything that a terminal would act on.
func inert(line string, limit int) string {
	line = strings.ReplaceAll(escapeSequence.ReplaceAllString(strings.TrimRight(line, " \r"), ""), "\t", "    ")
	if line = result.Plain(line[:min(len(line), 2*limit)]); len(line) > limit {
		return strings.ToValidUTF8(line[:limit], "") + omitted
	}
	return line
}
