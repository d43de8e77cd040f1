// Package textfile is the one way in for files that people hand over: profiles, arrival times, lists of ids, passwords, results that were
// opened and saved again. Editors, spreadsheets and shells save the same text in many ways. Here they become one: UTF-8 without a
// byte order mark, and lines that end with a line feed. Tables lose their separators, quotes and marks of thousands as well.
//
// What can mean two things is never guessed: it is an error that says how to write either.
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

// ErrNoText is returned for a file of a program's own format.
var ErrNoText = errors.New("is no plain text")

// PlaceError is a problem at a place in a file.
type PlaceError struct {
	Line   int // counted from 1
	Column int // in bytes, counted from 1; 0 is the whole line
	Err    error
}

// Error implements error.
func (e *PlaceError) Error() string {
	if e.Column == 0 {
		return fmt.Sprintf("line %d: %v", e.Line, e.Err)
	}
	return fmt.Sprintf("line %d, column %d: %v", e.Line, e.Column, e.Err)
}

// Unwrap returns the problem itself.
func (e *PlaceError) Unwrap() error { return e.Err }

// Text returns what a reader holds as UTF-8 without a byte order mark and with a line feed at the end of each line, whether it was saved
// as UTF-8, UTF-16 or UTF-32, on Windows, Unix or an old Mac. Bytes that are no UTF-8 are left as they are, for whoever knows if
// they matter. Reading a workbook or a packed file gives ErrNoText.
func Text(from io.Reader) io.Reader {
	in := bufio.NewReader(from)
	head, _ := in.Peek(longestMark) // an error comes again when it is read
	if kind := program(head); kind != "" {
		return failed{fmt.Errorf("%w but %s", ErrNoText, kind)}
	}
	if bytes.HasPrefix(head, []byte(markUTF8)) {
		_, _ = in.Discard(len(markUTF8)) // it was there a line ago
		return &lineEnds{from: in}
	}
	if wide := wideEncoding(head); wide != nil {
		return &lineEnds{from: transform.NewReader(in, wide.NewDecoder())}
	}
	return &lineEnds{from: in}
}

// Bytes is Text for what was read already. Where nothing has to change, it returns data itself.
func Bytes(data []byte) ([]byte, error) {
	if program(data) == "" && wideEncoding(data) == nil && bytes.IndexByte(data, '\r') < 0 {
		return bytes.TrimPrefix(data, []byte(markUTF8)), nil
	}
	var text bytes.Buffer
	text.Grow(len(data) + bytes.MinRead) // else a long one is copied again and again
	_, err := text.ReadFrom(Text(bytes.NewReader(data)))
	return text.Bytes(), err
}

const (
	markUTF8    = "\xef\xbb\xbf"
	longestMark = 4
)

// program names the format of files that are taken for text by their names.
func program(head []byte) string {
	for _, known := range []struct{ begins, is string }{
		{"PK\x03\x04", "a workbook or a zip archive; save the sheet as CSV, or unpack the archive"},
		{"\xd0\xcf\x11\xe0", "a workbook of Excel; save the sheet as CSV"},
		{"\x1f\x8b", "packed by gzip; unpack it first"},
		{"\x28\xb5\x2f\xfd", "packed by zstd; unpack it first"},
	} {
		if bytes.HasPrefix(head, []byte(known.begins)) {
			return known.is
		}
	}
	return ""
}

// wideEncoding returns the encoding of text whose characters have two or four bytes, and nil for others. Without a byte order mark, which
// some tools leave out, the zeros of the first two characters tell: no other text holds any.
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

// lineEnds gives every line a line feed as its end: CR LF and CR become one.
type lineEnds struct {
	from     io.Reader
	returned bool // the last byte was a CR, whose line feed has been given
}

// Read implements io.Reader.
func (l *lineEnds) Read(p []byte) (int, error) {
	for {
		n, err := l.from.Read(p)
		if n = l.mend(p[:n]); n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
	}
}

// mend changes the line ends in place and returns how many bytes are left.
func (l *lineEnds) mend(text []byte) int {
	if !l.returned && bytes.IndexByte(text, '\r') < 0 {
		return len(text)
	}
	kept := text[:0]
	for _, c := range text {
		second := l.returned && c == '\n'
		l.returned = c == '\r'
		switch {
		case second:
		case l.returned:
			kept = append(kept, '\n')
		default:
			kept = append(kept, c)
		}
	}
	return len(kept)
}

// failed is a reader that has nothing but an error.
type failed struct{ err error }

// Read implements io.Reader.
func (f failed) Read([]byte) (int, error) { return 0, f.err }

// maxLine bounds a line that is looked at as a whole, in bytes.
const maxLine = 64 << 10

// ErrLongLine is returned for a line of more than 64 KiB, in a PlaceError.
var ErrLongLine = errors.New("is longer than 64 KiB")

// WithoutComments returns the text of a reader, as Text does, with an empty line in place of each that begins with a number sign. What a
// spreadsheet writes into a cell that it could not work out, such as #N/A, is no comment.
func WithoutComments(from io.Reader) io.Reader {
	return &lines{from: bufio.NewReaderSize(Text(from), maxLine), mend: func(line []byte) []byte {
		content := bytes.TrimLeft(line, " \t")
		if len(content) == 0 || content[0] != '#' || cellWithSign.Match(content) {
			return line
		}
		return line[len(line)-1:]
	}}
}

// cellWithSign is a cell that begins with a number sign: an error of a spreadsheet, whose names depend on its language, a column that was too
// narrow to be saved, or the name of a column of numbers.
var cellWithSign = regexp.MustCompile(`^#((\p{Lu}[\p{Lu}0-9/_]*[!?]|N/A|N/D|NV|#+)\s*([,;\t|]|$)|[,;])`)

// closedCell is a cell in quotation marks with the blanks behind it.
var closedCell = regexp.MustCompile(`"(?:[^"]|"")*" *`)

// endAtQuotes takes away blanks behind cells in quotation marks, which the CSV reader does not know.
func endAtQuotes(line []byte) []byte {
	if !bytes.Contains(line, []byte(`" `)) {
		return line
	}
	return closedCell.ReplaceAllFunc(line, func(cell []byte) []byte { return bytes.TrimRight(cell, " ") })
}

// lines gives each line the way that a function says, which may change it in place.
type lines struct {
	from *bufio.Reader
	mend func(line []byte) []byte // with its line feed
	rest []byte                   // of the last one
	line int                      // its number
	err  error
}

// Read implements io.Reader.
func (l *lines) Read(p []byte) (int, error) {
	for len(l.rest) == 0 && l.err == nil {
		l.line++
		l.rest, l.err = l.from.ReadSlice('\n')
		if errors.Is(l.err, bufio.ErrBufferFull) {
			l.rest, l.err = nil, &PlaceError{Line: l.line, Err: ErrLongLine}
		}
		if len(l.rest) > 0 {
			l.rest = l.mend(l.rest)
		}
	}
	if len(l.rest) == 0 {
		return 0, l.err
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}
