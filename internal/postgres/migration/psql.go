package migration

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// displayCommands are the psql commands that change nothing in a database, and are ignored. pg_dump
// writes \restrict since 17.6.
var displayCommands = []string{`\restrict`, `\unrestrict`, `\echo`, `\qecho`, `\warn`, `\timing`, `\pset`, `\x`, `\t`, `\a`, `\conninfo`, `\l`, `\g`}

// displayVariables are the psql variables that change nothing in a database, so \set of them is
// ignored. Whatever ON_ERROR_STOP says, the first error stops a script.
var displayVariables = []string{"ON_ERROR_STOP", "ON_ERROR_ROLLBACK", "ECHO", "ECHO_HIDDEN", "QUIET", "VERBOSITY", "SHOW_CONTEXT"}

// ErrTwoDatabases is wrapped when scripts write to more than one database.
var ErrTwoDatabases = errors.New("a run has one database; keep only the SQL of the service's database, as pg_dump writes it")

// command handles a backslash command.
func (p *parser) command(it item) {
	name, args := cutWord(it.text)
	variable, _ := cutWord(args)
	switch {
	case name == `\c` || name == `\connect`:
		p.connect(it.line, args)
	case name == `\encoding` && args != "":
		p.otherEncoding = true
		p.add(statement{line: it.line, sql: "SET client_encoding = " + quoteLiteral(strings.Trim(variable, "';"))})
	case name == `\g` && args != "", strings.Contains(args, `\\`): // \g sends its output to a file or a pipe; SQL follows \\
		p.report(it.line, fmt.Errorf(`the arguments of psql's %.20s are not supported; remove them, or run psql with setup.command`, name))
	case slices.Contains(displayCommands, name), strings.HasPrefix(name, `\d`), name == `\set` && slices.Contains(displayVariables, variable):
	case slices.Contains([]string{`\i`, `\ir`, `\include`, `\include_relative`}, name):
		p.report(it.line, fmt.Errorf(`psql's %s is not supported; list the included file in setup.sql, or run psql with setup.command`, name))
	default:
		p.report(it.line, fmt.Errorf(`psql's %.20s is not supported; remove it, or run psql with setup.command`, name))
	}
}

func (p *parser) add(st statement) {
	p.script.statements++
	p.unit().statements = append(p.unit().statements, st)
}

func cutWord(text string) (word, rest string) {
	i := strings.IndexAny(text, " \t")
	if i < 0 {
		return text, ""
	}
	return text[:i], strings.TrimSpace(text[i:])
}

// connection tracks the database that psql would be connected to. A file may write to only one
// database, which the run's database replaces.
type connection struct {
	current   string  // "" until the first \connect
	writtenTo *string // the database in which the first statement with an effect ran; nil before that statement
}

// connectArgument matches the database among the arguments of \connect. pg_dump writes an unusual
// name as "dbname='my-db'".
var connectArgument = regexp.MustCompile(`^(?:-reuse-previous=\w+\s+)?(?:.*\bdbname='?([^'" ]+)|["']?(?:\S*/)?([^"';?\s]+))`)

// connect handles \connect: it adds a statement that starts a new session in the run's database,
// whichever database is named.
func (p *parser) connect(line int, args string) {
	if m := connectArgument.FindStringSubmatch(args); len(m) == 3 && m[2] != "-" {
		p.connection.current = m[1] + m[2]
	}
	p.unit().autocommit = true
	p.add(statement{kind: reconnect, line: line})
}

// trackDatabase reports a statement that psql would run in another database than those before it.
func (p *parser) trackDatabase(it item, st statement) {
	c := &p.connection
	if (st.kind != ordinary && st.kind != copyIn) || it.tokens.startsWith("SET", "RESET", "SELECT") {
		return
	}

	differsFromEarlierWrites := c.writtenTo != nil && *c.writtenTo != c.current
	differsFromScript := c.current != "" && p.script.Database != "" && p.script.Database != c.current
	isSecondDatabase := differsFromEarlierWrites || differsFromScript
	if isSecondDatabase {
		p.report(it.line, fmt.Errorf("this statement is for a second database, %q: %w", c.current, ErrTwoDatabases))
	}
	if c.writtenTo == nil || isSecondDatabase {
		c.writtenTo = new(c.current)
	}
	if c.current != "" {
		p.script.Database = c.current
	}
}

func quoteLiteral(text string) string {
	return "E'" + strings.NewReplacer(`'`, `''`, `\`, `\\`).Replace(text) + "'"
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
