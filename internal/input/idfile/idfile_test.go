package idfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/input/textfile"
	"spillway/internal/testutil/must"
)

func TestReadIDs_acceptsEveryFileFormat(t *testing.T) {
	t.Parallel()
	want := []string{"order 1", "b-2"}
	for name, file := range map[string]string{
		"one a line":                      "order 1\nb-2\n",
		"Windows, with a mark and blanks": "\ufefforder 1 \r\n\r\nb-2\r\n",
		"PowerShell":                      "\xff\xfeo\x00r\x00d\x00e\x00r\x00 \x001\x00\n\x00b\x00-\x002\x00",
		"a column with a name":            "Message ID\norder 1\nb-2\n",
		"a table":                         "type,message_id\norder,order 1\norder,b-2\n",
		"a table of a spreadsheet":        "id;size\n\"order 1\";5\nb-2;6\n;\n",
		"a comment above the header":      "# exported today\nqueue,message_id\nq,order 1\nq,b-2\n",
		"a title above the header":        "Parked orders, 12 March\n\nqueue;message_id\nq;order 1\nq;b-2\n",
		"a title above one column":        "Parked orders\nid\norder 1\nb-2\n",
		"comments between ids":            "# ticket 7, second try\norder 1\n# and\nb-2\n",
		"a table of psql":                 " queue | message_id \n-------+------------\n q     | order 1\n q     | b-2\n(2 rows)\n",
		"the first column of a dry run":   "\"order 1\"\n\"b-2\"\n",
		"the lines of a dry run":          "\"order 1\" type \"a\" class \"b\"\n\"b-2\" type \"a\" class \"b\"\n",
		"a dry run with its last line":    "\"order 1\" type \"a\"\n\"b-2\" type \"a\"\ndry run: 2 of 9 parked messages would be moved; nothing was\n",
		"a dry run that ended early":      "\"order 1\" type \"a\"\n\"b-2\" type \"a\"\ndry run, ended after 2 of 9 parked messages: 2 of these would be moved; nothing was\n",
	} {
		if got, err := parseIDs(strings.NewReader(file)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, error %v, want %q", name, got, err, want)
		}
	}
	got, err := parseIDs(strings.NewReader("\"a,b\"\n"))
	if err != nil || !slices.Equal(got, []string{"a,b"}) {
		t.Errorf("an id with a comma: %q, error %v", got, err)
	}
	place := new(textfile.PositionError)
	if _, err = parseIDs(strings.NewReader("a,b\n")); !errors.Is(err, errIDColumn) || !errors.As(err, &place) || place.Line != 1 || place.Column != 3 {
		t.Errorf("two ids on one line: %v", err)
	}
}

func TestReadIDs_rejectsInvalidFiles(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		file io.Reader
		want error
	}{
		"a title above unnamed columns": {strings.NewReader("Parked orders\nqueue,key\nq,a\n"), errIDColumn},
		"a row of totals":               {strings.NewReader("reason,id\nbad,1001\nbad,1002\nTotal,2003\n"), textfile.ErrTotals},
		"too many ids":                  {strings.NewReader(strings.Repeat("a\n", maxIDs+2)), errIDsSize},
		"an endless line":               {strings.NewReader(strings.Repeat("a", maxIDLine+1)), errIDLine},
	} {
		if _, err := parseIDs(row.file); !errors.Is(err, row.want) {
			t.Errorf("%s: error %v, want %v", name, err, row.want)
		}
	}
	path := filepath.Join(t.TempDir(), "ids")
	must.Do(t, errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, maxIDsBytes+1)))
	if _, err := Read(path); !errors.Is(err, errIDsSize) {
		t.Errorf("a large file: error %v", err)
	}
}
