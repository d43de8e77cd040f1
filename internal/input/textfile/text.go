// Package textfile reads all user-supplied files: profiles, arrival times, lists of ids, passwords
// and re-saved results. Editors, spreadsheets and shells save the same text in many ways; this
// package reads UTF-8, and UTF-16 with a byte order mark. For tables it also handles separators,
// quotes and thousands separators. TableWriter writes tables.
//
// Ambiguous input is never guessed at: it is an error that explains how to write each meaning.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText is returned by Check. It says which forms are read.
var ErrNotText = errors.New("is not plain text in UTF-8, or in UTF-16 with a byte order mark; save it so")

// PositionError is an error at a position in a file.
type PositionError struct {
	Line   int // 1-based
	Column int // in bytes, 1-based; 0 means the whole line
	Err    error
	// Cell describes the column of a table, such as: column 2, "time". If set, it is printed instead
	// of Column.
	Cell string
}

// Error implements error.
func (e *PositionError) Error() string {
	if e.Cell != "" {
		return fmt.Sprintf("line %d, %s: %v", e.Line, e.Cell, e.Err)
	}
	if e.Column == 0 {
		return fmt.Sprintf("line %d: %v", e.Line, e.Err)
	}
	return fmt.Sprintf("line %d, column %d: %v", e.Line, e.Column, e.Err)
}

// Unwrap returns the underlying error.
func (e *PositionError) Unwrap() error { return e.Err }

// Text returns a reader that removes a byte order mark, converts the UTF-16 that one announces to
// UTF-8, and ends each line with LF. All else passes through, also invalid UTF-8.
func Text(from io.Reader) io.Reader {
	return &lfReader{from: transform.NewReader(from, unicode.BOMOverride(transform.Nop))}
}

// lfReader replaces CRLF, and CR alone, by LF.
type lfReader struct {
	from    io.Reader
	afterCR bool
}

func (r *lfReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if !r.afterCR && bytes.IndexByte(p[:n], '\r') < 0 {
		return n, err
	}
	text := p[:0]
	for _, c := range p[:n] {
		if c == '\r' {
			text = append(text, '\n')
		} else if c != '\n' || !r.afterCR {
			text = append(text, c)
		}
		r.afterCR = c == '\r'
	}
	return len(text), err
}

// Bytes is Text for a whole file.
func Bytes(data []byte) []byte {
	text := bytes.NewBuffer(make([]byte, 0, len(data)+bytes.MinRead))
	_, _ = text.ReadFrom(Text(bytes.NewReader(data))) // cannot fail: invalid UTF-16 becomes U+FFFD
	if bytes.Equal(text.Bytes(), data) {
		return data // callers keep both, and a capture may be large
	}
	return text.Bytes()
}

// Check returns ErrNotText if the output of Text or Bytes has a zero byte, which no parser of spillway takes.
func Check(text []byte) error {
	if bytes.IndexByte(text, 0) >= 0 {
		return ErrNotText
	}
	return nil
}

// EncoderLike returns the inverse of Bytes for a file in UTF-8: a function that gives a text the byte order mark and the
// line endings of original.
func EncoderLike(original []byte) func(text []byte) []byte {
	return func(text []byte) []byte {
		if bytes.Contains(original, []byte("\r\n")) {
			text = bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
		}
		if bytes.HasPrefix(original, []byte(bomUTF8)) {
			text = append([]byte(bomUTF8), text...)
		}
		return text
	}
}

const bomUTF8 = "\xef\xbb\xbf"

// maxLine limits a line that has to be buffered, in bytes.
const maxLine = 64 << 10

// ErrLongLine is returned for a line of more than 64 KiB, in a PositionError.
var ErrLongLine = errors.New("is longer than 64 KiB; shorten it, or save the file with one row on each line")

// WithoutComments is like Text, but replaces each line that starts with # by an empty line. A
// spreadsheet error value such as #N/A is not a comment. It adds the comments to count as it reads.
func WithoutComments(from io.Reader, count *int) io.Reader {
	return &lineReader{from: bufio.NewReaderSize(Text(from), maxLine), rewrite: func(line []byte) []byte {
		content := bytes.TrimLeft(line, " \t")
		if len(content) == 0 || content[0] != '#' || cellWithHash.Match(content) {
			return line
		}
		*count++
		return []byte("\n")
	}}
}

// WithPlainBars replaces the vertical lines of psql's Unicode tables by bars, if the start of the text has one.
func WithPlainBars(start []byte, text io.Reader) io.Reader {
	if !bytes.Contains(start, []byte("│")) {
		return text
	}
	return &lineReader{from: bufio.NewReaderSize(text, maxLine), rewrite: func(line []byte) []byte {
		return bytes.ReplaceAll(line, []byte("│"), []byte("|"))
	}}
}

// cellWithHash matches a cell that starts with # but is not a comment: a spreadsheet error value
// (the names are localised), the #### of a column that was too narrow when saved, or # as the
// header of a column of numbers.
var cellWithHash = regexp.MustCompile(`^#((\p{Lu}[\p{Lu}0-9/_]*[!?]|N/A|N/D|NV|#+)\s*([,;\t|]|$)|[,;])`)

// quotedCell matches a quoted cell and its trailing spaces.
var quotedCell = regexp.MustCompile(`"(?:[^"]|"")*" *`)

// trimAfterQuotes removes spaces after quoted cells, which the CSV reader rejects.
func trimAfterQuotes(line []byte) []byte {
	if !bytes.Contains(line, []byte(`" `)) {
		return line
	}
	return quotedCell.ReplaceAllFunc(line, func(cell []byte) []byte { return bytes.TrimRight(cell, " ") })
}

// lineReader applies rewrite to each line. rewrite may modify the line in place.
type lineReader struct {
	from    *bufio.Reader
	rewrite func(line []byte) []byte // line includes its LF
	rest    []byte                   // unread part of the current line
	line    int                      // current line number
	err     error
}

// Read implements io.Reader.
func (l *lineReader) Read(p []byte) (int, error) {
	for len(l.rest) == 0 && l.err == nil {
		l.line++
		l.rest, l.err = l.from.ReadSlice('\n')
		if errors.Is(l.err, bufio.ErrBufferFull) {
			l.rest = nil
			l.err = &PositionError{Line: l.line, Err: ErrLongLine}
		}
		if len(l.rest) > 0 {
			l.rest = l.rewrite(l.rest)
		}
	}
	if len(l.rest) == 0 {
		return 0, l.err
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}
