// Package textfile reads all user-supplied files: profiles, arrival times, lists of ids, passwords
// and re-saved results. Editors, spreadsheets and shells save the same text in many ways; this
// package normalises it to UTF-8 without a byte order mark and with LF line endings. For tables it
// also handles separators, quotes and thousands separators. TableWriter writes tables.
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

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

// ErrNotText is returned for a known binary format.
var ErrNotText = errors.New("is not plain text")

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

// Text returns a reader that converts UTF-8, UTF-16 or UTF-32 to UTF-8 without a byte order mark,
// and CRLF or CR line endings to LF. Invalid UTF-8 is passed through for the caller to handle.
// Reading a workbook or a compressed file returns ErrNotText.
func Text(from io.Reader) io.Reader {
	in := bufio.NewReader(from)
	head, _ := in.Peek(magicBytes) // Read returns the error again
	if kind := binaryFormat(head); kind != "" {
		return errReader{fmt.Errorf("%w but %s", ErrNotText, kind)}
	}
	if bytes.HasPrefix(head, []byte(bomUTF8)) {
		_, _ = in.Discard(len(bomUTF8)) // cannot fail: already peeked
		return &lineEnds{from: in}
	}
	if wide := wideEncoding(head); wide != nil {
		return &lineEnds{from: transform.NewReader(in, wide.NewDecoder())}
	}
	return &lineEnds{from: in}
}

// Bytes is Text for a byte slice. It does not copy data that needs no conversion.
func Bytes(data []byte) ([]byte, error) {
	if binaryFormat(data) == "" && wideEncoding(data) == nil && bytes.IndexByte(data, '\r') < 0 {
		return bytes.TrimPrefix(data, []byte(bomUTF8)), nil
	}
	var text bytes.Buffer
	text.Grow(len(data) + bytes.MinRead) // avoids repeated copying of large input
	_, err := text.ReadFrom(Text(bytes.NewReader(data)))
	return text.Bytes(), err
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

const (
	bomUTF8    = "\xef\xbb\xbf"
	magicBytes = 4
)

// binaryFormat describes the format that head's magic number identifies, or returns "".
func binaryFormat(head []byte) string {
	for _, format := range []struct{ magic, description string }{
		{"PK\x03\x04", "a workbook or a zip archive; save the sheet as CSV, or unpack the archive"},
		{"\xd0\xcf\x11\xe0", "an Excel workbook; save the sheet as CSV"},
		{"\x1f\x8b", "compressed with gzip; decompress it first"},
		{"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it first"},
	} {
		if bytes.HasPrefix(head, []byte(format.magic)) {
			return format.description
		}
	}
	return ""
}

// wideEncoding detects UTF-16 and UTF-32, and returns nil for anything else. Some tools omit the
// byte order mark; then the zero bytes in the first two characters decide, since no other text has
// any.
func wideEncoding(head []byte) encoding.Encoding {
	zero := func(i int) bool { return i >= len(head) || head[i] == 0 }
	switch {
	case bytes.HasPrefix(head, []byte("\xff\xfe\x00\x00")), bytes.HasPrefix(head, []byte("\x00\x00\xfe\xff")):
		return utf32.UTF32(utf32.LittleEndian, utf32.ExpectBOM)
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		return unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM)
	case len(head) < 2:
		return nil
	case head[0] != 0 && zero(1) && zero(3):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case head[0] == 0 && head[1] != 0 && zero(2):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	default:
		return nil
	}
}

// lineEnds converts CRLF and CR to LF.
type lineEnds struct {
	from    io.Reader
	afterCR bool // the last byte was a CR, already emitted as LF
}

// Read implements io.Reader.
func (l *lineEnds) Read(p []byte) (int, error) {
	for {
		n, err := l.from.Read(p)
		if n = l.convert(p[:n]); n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
	}
}

// convert rewrites the line endings in place and returns the new length.
func (l *lineEnds) convert(text []byte) int {
	if !l.afterCR && bytes.IndexByte(text, '\r') < 0 {
		return len(text)
	}
	kept := text[:0]
	for _, c := range text {
		endsCRLF := l.afterCR && c == '\n'
		l.afterCR = c == '\r'
		switch {
		case endsCRLF:
		case l.afterCR:
			kept = append(kept, '\n')
		default:
			kept = append(kept, c)
		}
	}
	return len(kept)
}

// errReader is a reader that always fails.
type errReader struct{ err error }

// Read implements io.Reader.
func (r errReader) Read([]byte) (int, error) { return 0, r.err }

// maxLine limits a line that has to be buffered, in bytes.
const maxLine = 64 << 10

// ErrLongLine is returned for a line of more than 64 KiB, in a PositionError.
var ErrLongLine = errors.New("is longer than 64 KiB; shorten it, or save the file with one row on each line")

// WithoutComments is like Text, but replaces each line that starts with # by an empty line. A
// spreadsheet error value such as #N/A is not a comment.
func WithoutComments(from io.Reader) io.Reader {
	return &lineReader{from: bufio.NewReaderSize(Text(from), maxLine), rewrite: func(line []byte) []byte {
		content := bytes.TrimLeft(line, " \t")
		if len(content) == 0 || content[0] != '#' || cellWithHash.Match(content) {
			return line
		}
		return []byte("\n")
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
