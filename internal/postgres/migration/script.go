// Package migration reads SQL files and migration directories, and applies them to a run's database
// as psql or the migration tool would. They are the files that a profile lists in setup.sql.
//
// Read needs no server, so that a profile is validated before anything starts. It splits SQL into
// statements by PostgreSQL's lexical rules and looks only at their keywords; the server does the
// parsing. No migration history table is written.
//
// Invariants: the Down (undo) parts of migrations never run. No statement changes a database other
// than the run's, or a role that the scripts did not create. No program is started. The bodies of
// functions and DO blocks run as written, so this guards against accidents and is not a sandbox.
//
// Support for a further migration tool goes into annotation.go and order.go.
package migration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"spillway/internal/input/textfile"
)

// Limits of one file, or of all files of one directory.
const (
	maxBytes      = 64 << 20  // enough for a schema with seed data
	maxStatements = 1_000_000 // about 150 MB in memory
	maxProblems   = 20        // maximum number of problems reported at once
)

// Script is one SQL file or one migration directory.
type Script struct {
	Files    []File // the files that are applied, in the order in which they run
	IsDir    bool
	Database string // the database that \connect names, which the run's database replaces; "" for none

	tool       tool
	units      []*unit // files, or their Up parts, in order
	omitted    Omissions
	statements int
}

// File is a file as it was read.
type File struct {
	Name string // relative to the directory; "" if the script is a single file
	Data []byte
}

// tool is the program that a file was written for.
type tool string

const (
	plain         tool = "plain SQL"
	pgDump        tool = "pg_dump"
	goose         tool = "goose"
	dbmate        tool = "dbmate"
	flyway        tool = "Flyway"
	golangMigrate tool = "golang-migrate"
)

// Read reads a file or a directory. The error joins the problems found, each with its file, line
// and remedy.
func Read(path string) (*Script, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return readDir(path)
	}
	data, err := textfile.ReadFile(path, maxBytes)
	if err != nil {
		return nil, err
	}
	return parseFile(filepath.Base(path), data)
}

func parseFile(name string, data []byte) (*Script, error) {
	s := &Script{Files: []File{{Data: data}}, tool: toolByName(name)}
	if isDownFile(name) {
		s.omitted.add(omitDown, position{line: 1})
		return s, nil
	}
	if problems := s.parse(s.Files[0]); len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return s, nil
}

// Verbatim reports whether the script runs just as it is written: it is one file of plain SQL, not
// empty, and Read left nothing out.
func (s *Script) Verbatim() bool {
	isPlainFile := s.tool == plain && !s.IsDir
	return isPlainFile && len(s.omitted) == 0 && s.statements > 0
}

// String describes how the script was read and which parts will be skipped.
func (s *Script) String() string {
	text := fmt.Sprintf("%s, %s", s.tool, count(s.statements, "statement"))
	if s.IsDir {
		text += " in " + count(len(s.Files), "file")
	}
	if len(s.omitted) > 0 {
		text += "; " + s.omitted.String()
	}
	return text
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// position is a file and line in a script.
type position struct {
	file string // "" if the script is a single file
	line int    // 0 for the whole file
}

func (p position) String() string {
	switch {
	case p.file == "":
		return fmt.Sprintf("line %d", p.line)
	case p.line == 0:
		return p.file
	default:
		return fmt.Sprintf("%s: line %d", p.file, p.line)
	}
}

// Reasons for which something is skipped.
const (
	omitDown              = "Down migrations"
	omitUnappliedFile     = "files that the tool does not apply"
	omitDatabaseStatement = "statements such as CREATE DATABASE, since the run has its own database"
	omitMissingRole       = "statements for roles that do not exist"
	omitForeignRole       = "changes to roles that setup.sql did not create"
	omitPermission        = "role, owner and privilege statements that the user may not run"
)

// Omissions counts what was skipped, by reason.
type Omissions []omission

type omission struct {
	reason string
	first  position
	count  int
}

func (o *Omissions) add(reason string, at position) {
	for i := range *o {
		if (*o)[i].reason == reason {
			(*o)[i].count++
			return
		}
	}
	*o = append(*o, omission{reason, at, 1})
}

// String lists each reason with its count and first position.
func (o Omissions) String() string {
	parts := make([]string, len(o))
	for i, entry := range o {
		parts[i] = fmt.Sprintf("skipped %s (%d, first at %s)", entry.reason, entry.count, entry.first)
	}
	return strings.Join(parts, "; ")
}
