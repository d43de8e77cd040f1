// Package idfile reads a file of message ids: a list, a column of a table, or the output of a dry run
// of redrive.
package idfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/input/textfile"
)

// Read returns the ids in a file.
func Read(path string) ([]string, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > maxIDsBytes {
		return nil, errIDsSize
	}
	return parseIDs(file)
}

// Limits of an id file, which may be the output of a dry run, at about 200 bytes per message.
const (
	maxIDsBytes = 256 << 20
	maxIDs      = 5_000_000
	// maxTitleLines is the number of lines searched for the header.
	maxTitleLines = 20
	// maxIDLine is the longest line, in bytes. It exceeds any id, and any line of a dry run, since
	// a message's headers fit into one 128 KiB AMQP frame.
	maxIDLine = 1 << 20
)

var (
	errIDColumn = errors.New(`more than one column; name the id column "id" in the first line, or write one id per line, quoted if it contains a separator`)
	errIDsSize  = fmt.Errorf("more than %d MiB or %d ids; split the file", maxIDsBytes>>20, maxIDs)
	errIDLine   = errors.New("line longer than 1 MiB; want one id per line")
)

// parseIDs reads one id per line, which may contain spaces, or the id column of a table. It also
// accepts the output of a dry run. Lines above a header are a title, and lines that start with "# "
// are comments.
func parseIDs(from io.Reader) ([]string, error) {
	data, err := io.ReadAll(io.LimitReader(from, maxIDsBytes+1))
	if len(data) > maxIDsBytes {
		return nil, errIDsSize
	}
	data = textfile.Bytes(data)
	if err := cmp.Or(err, textfile.Check(data)); err != nil {
		return nil, err
	}

	text, err := blankComments(string(data))
	if err != nil {
		return nil, err
	}
	if ids, ok := plainIDs(text); ok {
		return ids, nil
	}
	return tableIDs(textfile.NewTable(strings.NewReader(text)))
}

// blankComments blanks out title and comment lines, preserving line numbers.
func blankComments(text string) (string, error) {
	var kept strings.Builder
	kept.Grow(len(text))
	header := headerLine(text)
	number := 0
	dataLines := 0
	for line := range strings.Lines(text) {
		trimmed := strings.TrimSpace(line)
		switch number++; {
		case len(line) > maxIDLine:
			return "", &textfile.PositionError{Line: number, Err: errIDLine}
		case number < header || trimmed == "" || isComment(trimmed),
			header > 0 && (textfile.IsPsqlRule(trimmed) || textfile.IsPsqlFooter(trimmed)):
			kept.WriteByte('\n')
		case dataLines > maxIDs:
			return "", errIDsSize
		default:
			dataLines++
			kept.WriteString(line)
		}
	}
	return kept.String(), nil
}

func isComment(line string) bool { return line == "#" || strings.HasPrefix(line, "# ") }

// headerLine returns the number of the first line that names a column of ids, 0 for none.
func headerLine(text string) int {
	number := 0
	for line := range strings.Lines(text) {
		if number++; number > maxTitleLines || len(line) > maxIDLine {
			break
		}
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "#") || strings.Contains(line, `" type "`) {
			continue
		}
		for cell := range strings.FieldsFuncSeq(line, func(c rune) bool { return strings.ContainsRune(",;\t|", c) }) {
			if isIDName(strings.Trim(cell, `" `)) {
				return number
			}
		}
	}
	return 0
}

// tableIDs reads the id column. A table without a header must have a single column.
func tableIDs(table *textfile.Table) (ids []string, err error) {
	column := -1
	header := false
	for {
		row, err := table.Next()
		switch {
		case errors.Is(err, io.EOF):
			return ids, table.CheckTotals()
		case err != nil:
			return nil, err
		case column < 0:
			if column = slices.IndexFunc(row.Cells, isIDName); column >= 0 {
				header = true
				continue
			}
			column = 0
		}
		if !header && slices.ContainsFunc(row.Cells[1:], func(cell string) bool { return cell != "" }) {
			return nil, row.At(1, errIDColumn)
		}
		if column >= len(row.Cells) || row.Cells[column] == "" {
			return nil, row.At(column, errors.New("missing id"))
		}
		ids = append(ids, strings.Clone(row.Cells[column]))
	}
}

// endOfDryRun matches the last line of a dry run, which has no id.
var endOfDryRun = regexp.MustCompile(`^dry run(: |, ended after )\d+ of \d+ parked messages`)

// plainIDs reads one id per line, bare or quoted as by a dry run. ok is false if any line has
// another form.
func plainIDs(text string) (ids []string, ok bool) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || endOfDryRun.MatchString(line) {
			continue
		}
		if quoted, err := strconv.QuotedPrefix(line); err == nil && quoted[0] == '"' {
			if rest := line[len(quoted):]; rest != "" && !strings.HasPrefix(rest, " type ") {
				return nil, false
			}
			line, _ = strconv.Unquote(quoted) // QuotedPrefix validated it
		} else if strings.ContainsAny(line, ",;\t|\"") {
			return nil, false
		}
		if len(ids) > 0 || !isIDName(line) {
			ids = append(ids, line)
		}
	}
	return ids, true
}

// isIDName reports whether a cell is the name of a column of message ids.
func isIDName(cell string) bool {
	name := strings.Map(func(c rune) rune {
		if strings.ContainsRune(" _-", c) {
			return -1
		}
		return c
	}, strings.ToLower(cell))
	return slices.Contains([]string{"id", "ids", "messageid", "messageids", "msgid"}, name)
}
