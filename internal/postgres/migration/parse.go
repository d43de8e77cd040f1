package migration

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"spillway/internal/input/textfile"
)

// unit is the statements that a tool applies together: a file, or one Up part of it.
type unit struct {
	file         string
	statements   []statement
	autocommit   bool // the unit runs without a transaction around it
	dump         bool // the unit is or contains pg_dump output, whose session settings must not outlast it
	createsRoles bool // a DO block, function or procedure of the unit contains CREATE ROLE
}

// parser turns one file into units.
type parser struct {
	script  *Script
	scanner *scanner
	file    string
	tool    tool    // the tool that the file's Up annotations name; plain until then
	units   []*unit // the last one is being filled

	inDown        bool // within a Down part
	envsub        bool // goose would substitute environment variables here
	otherEncoding bool // the file has set client_encoding
	beginLine     int  // line of a BEGIN without COMMIT so far; 0 for none
	connection    connection
	problems      []error
}

var (
	errArchive           = fmt.Errorf("%w, or convert a pg_dump archive to SQL with pg_restore --file schema.sql", textfile.ErrNotText)
	errTooManyStatements = fmt.Errorf("more than %d statements; load the rows with COPY, which pg_dump writes by default", maxStatements)
	errAnnotation        = errors.New("unknown goose annotation; want Up, Down, StatementBegin, StatementEnd, NO TRANSACTION or ENVSUB")
	errNoUp              = errors.New("has no Up part; add -- +goose Up or -- migrate:up, or move the file out of the directory")
	errNotCommitted      = errors.New("this transaction is never committed; add COMMIT")
	errEncoding          = errors.New("is not UTF-8; save the file as UTF-8, or name its encoding with SET client_encoding")
	errPlaceholder       = errors.New("has no value here; write the value into the file, or run the tool with setup.command")
)

// Placeholders that a tool would replace.
var (
	flywayVariable = regexp.MustCompile(`\$\{[^{}\s]+\}`)
	gooseVariable  = regexp.MustCompile(`\$\{[^{}]+\}|\$[A-Za-z_]\w*(?:[^$\w]|$)`)
)

const (
	flywayDefaultSchema = "${flyway:defaultSchema}"
	dumpHeader          = "--\n-- PostgreSQL database "
	emptySearchPath     = "set_config('search_path', '', false)"
)

// parse appends the units of a file to the script, and returns its problems.
func (s *Script) parse(f File) []error {
	text := decode(f.Data)
	if strings.HasPrefix(text, "PGDMP") || strings.Contains(text, "\x00") {
		return []error{inFile(f.Name, errArchive)}
	}
	if s.tool == flyway {
		text = strings.ReplaceAll(text, flywayDefaultSchema, "public")
	}
	p := &parser{script: s, scanner: newScanner(text), file: f.Name, tool: plain}
	p.units = []*unit{{file: f.Name, dump: strings.HasPrefix(text, dumpHeader)}}
	p.run()
	p.finish()
	return p.problems
}

// decode returns a file as UTF-8, with its line ends converted to line feeds. A dump whose header
// is intact is returned unchanged: any carriage returns in it are part of its data.
func decode(data []byte) string {
	if bytes.HasPrefix(data, []byte(dumpHeader)) {
		return string(data)
	}
	return string(textfile.Bytes(data))
}

func inFile(name string, err error) error {
	if name == "" {
		return err
	}
	return fmt.Errorf("%s: %w", name, err)
}

func (p *parser) unit() *unit { return p.units[len(p.units)-1] }

func (p *parser) report(line int, err error) {
	p.problems = append(p.problems, fmt.Errorf("%s: %w", position{p.file, line}, err))
}

func (p *parser) run() {
	for len(p.problems) < maxProblems {
		it, err := p.scanner.next()
		switch {
		case err != nil && !p.inDown:
			p.report(it.line, err)
			return
		case it.kind == itemEOF:
			return
		case it.kind == itemAnnotation:
			p.annotation(it)
		case p.inDown:
		case p.script.statements >= maxStatements:
			p.report(it.line, errTooManyStatements)
			return
		case it.kind == itemCommand:
			p.command(it)
		default:
			p.statement(it)
		}
	}
}

func (p *parser) annotation(it item) {
	a := parseAnnotation(it.text)
	if a.tool == "" && p.tool != plain { // to goose and dbmate, "-- Down migration" is a comment
		return
	}
	switch a.kind {
	case annotationUp:
		if len(p.unit().statements) > 0 {
			p.units = append(p.units, &unit{file: p.file})
		}
		p.inDown = false
		p.unit().autocommit = p.unit().autocommit || a.autocommit
		if a.tool != "" {
			p.tool = a.tool
		}
	case annotationDown:
		p.inDown = true
		if a.tool == "" { // not worth reporting for goose and dbmate, whose files normally have Down parts
			p.script.omitted.add(omitDown, position{p.file, it.line})
		}
	case annotationNoTransaction: // applies to the whole file, wherever it appears
		p.unit().autocommit = true
	case annotationEnvsubOn, annotationEnvsubOff:
		p.envsub = a.kind == annotationEnvsubOn
	case annotationUnknown:
		p.report(it.line, errAnnotation)
	}
}

func (p *parser) statement(it item) {
	p.script.statements++
	p.checkText(it)
	p.trackSession(it)
	st, err := classify(it, p.unit().dump)
	if err == nil && st.kind == copyIn {
		st.extra, err = p.scanner.copyData()
	}
	switch u := p.unit(); {
	case err != nil:
		p.report(it.line, err)
	case st.kind == skipped:
		p.script.omitted.add(st.extra, position{p.file, it.line})
	default:
		p.trackDatabase(it, st)
		u.statements = append(u.statements, st)
		u.autocommit = u.autocommit || st.autocommit
		u.createsRoles = u.createsRoles || mentionsCreateRole(it)
	}
}

// checkText reports what the server would refuse or misread in any statement.
func (p *parser) checkText(it item) {
	if !p.otherEncoding && !utf8.ValidString(it.text) {
		firstInvalid := strings.IndexRune(it.text, utf8.RuneError)
		p.report(it.line+strings.Count(it.text[:firstInvalid], "\n"), errEncoding)
	}
	var placeholder *regexp.Regexp
	switch {
	case !strings.Contains(it.text, "$"):
		return
	case p.envsub:
		placeholder = gooseVariable
	case p.script.tool == flyway && p.script.IsDir, it.tokens.contains("$ {"): // without Flyway, ${x} within quotes is ordinary text
		placeholder = flywayVariable
	default:
		return
	}
	if match := placeholder.FindStringIndex(it.text); match != nil {
		p.report(it.line+strings.Count(it.text[:match[0]], "\n"), fmt.Errorf("the placeholder %.60q %w", it.text[match[0]:match[1]], errPlaceholder))
	}
}

// trackSession follows the statements that change how later ones are read.
func (p *parser) trackSession(it item) {
	switch ts := it.tokens; {
	case ts.startsWith("SET standard_conforming_strings"):
		p.scanner.backslashEscapes = ts.at(3).is("off", "'off'", "false", "'false'", "0")
	case ts.startsWith("SET client_encoding", "SET NAMES"):
		p.otherEncoding = !ts.at(len(ts)-1).is("'UTF8'", "'UTF-8'", "UTF8")
	case ts.startsWith("SELECT") && strings.HasSuffix(it.text, emptySearchPath): // identifies a dump whose header dbmate or Rails has stripped
		p.unit().dump = true
	case ts.startsWith("BEGIN", "START TRANSACTION"):
		p.beginLine = it.line
	case ts.startsWith("COMMIT", "END", "ABORT", "ROLLBACK") && !ts.contains("TO", "AND CHAIN"):
		p.beginLine = 0
	}
}

func (p *parser) finish() {
	s := p.script
	needsUpMarker := s.IsDir && (s.tool == goose || s.tool == dbmate)
	switch {
	case needsUpMarker && p.tool != s.tool:
		p.problems = append(p.problems, inFile(p.file, errNoUp))
	case !s.IsDir && p.tool != plain:
		s.tool = p.tool
	case !s.IsDir && s.tool == plain && p.unit().dump:
		s.tool = pgDump
	}
	if s.tool == plain || s.tool == pgDump {
		if p.beginLine > 0 && len(p.problems) == 0 { // psql would roll it back; a migration tool commits it
			p.report(p.beginLine, errNotCommitted)
		}
		// In one transaction, the dump of a large schema would take more locks than the server has.
		p.unit().autocommit = p.unit().autocommit || p.unit().dump
	}
	s.units = append(s.units, p.units...)
}
