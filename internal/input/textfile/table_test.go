package textfile_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"spillway/internal/input/textfile"
)

// rows reads a whole table, and returns each row's line number and cells.
func rows(text string) (all []string, err error) {
	table := textfile.NewTable(textfile.WithoutComments(strings.NewReader(text), new(0)))
	for {
		row, err := table.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
		all = append(all, fmt.Sprint(row.Line, ": ", strings.Join(row.Cells, "|")))
	}
}

func TestTable_formats(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ text, want string }{
		"commas":                              {"time,size\n0.25,512\n", "1: time|size, 2: 0.25|512"},
		"semicolons":                          {"time;size\n0.25;512\n", "1: time|size, 2: 0.25|512"},
		"tabs":                                {"time\tsize\n0.25\t\n", "1: time|size, 2: 0.25|"},
		"decimal commas":                      {"0,25;512\n0,5;17\n3;4\n", "1: 0,25|512, 2: 0,5|17, 3: 3|4"},
		"decimal commas in one column":        {"time\n0,25\n3\n", "1: time, 2: 0,25, 3: 3"},
		"thousands in one column":             {"time\n999.5\n1,000.25\n", "1: time, 2: 999.5, 3: 1,000.25"},
		"a line for Excel":                    {"sep=;\n0,25;512\n", "2: 0,25|512"},
		"a line for Excel that decides":       {"sep=,\r\n0,25\r\n", "2: 0|25"},
		"dates and whole numbers":             {"2026-03-01T12:00:00+01:00,512\n2026-03-01,17\n", "1: 2026-03-01T12:00:00+01:00|512, 2: 2026-03-01|17"},
		"words with semicolons":               {"1.5,a;b\n2.5,c;d\n", "1: 1.5|a;b, 2: 2.5|c;d"},
		"commas in the first cells":           {"Series;Value\nn{a,b};1\nn{a,b};2\n", "1: Series|Value, 2: n{a,b}|1, 3: n{a,b}|2"},
		"the same, below a title":             {"Orders, March\nname\tn\na,b\t1\nc,d\t2\n", "1: Orders, March, 2: name|n, 3: a,b|1, 4: c,d|2"},
		"the same, without a header":          {"a,b;1\nc,d,e;2\nf;3\n", "1: a,b|1, 2: c,d,e|2, 3: f|3"},
		"semicolons in the first cells":       {"agent,n\na;b,1\nc;d,2\n", "1: agent|n, 2: a;b|1, 3: c;d|2"},
		"quotes, and blanks around them":      {" \"1,5\" , 512\n\"say \"\"a\"\" , b\",\"2\"\n", "1: 1,5|512, 2: say \"a\" , b|2"},
		"rows without content":                {"a,b\n,\n\n  \n1,2\n,,\n", "1: a|b, 5: 1|2"},
		"comments, and errors that are none":  {"# a \"b\nt,s\n #c\n#N/A,1\n#WERT!,2\n#BEZUG!\n####,3\n", "2: t|s, 4: #N/A|1, 5: #WERT!|2, 6: #BEZUG!, 7: ####|3"},
		"a last comment without a line end":   {"1\n# run 5", "1: 1"},
		"a line break in a cell":              {"a,\"b\nc\"\nd,e", "1: a|b\nc, 3: d|e"},
		"more than the separator is found by": {strings.Repeat("# c\n", 20_000) + "1.5;2", "20001: 1.5|2"},
	} {
		got, err := rows(row.text)
		if err != nil || strings.Join(got, ", ") != row.want {
			t.Errorf("%s: %q, error %v, want %q", name, got, err, row.want)
		}
	}
}

func TestTable_errorPosition(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		text         string
		line, column int
		want         error
	}{
		"whole numbers that may be one":   {"\n0,512\n1,480\n", 2, 0, textfile.ErrAmbiguousSeparator},
		"the same, longer than is looked": {strings.Repeat("0,512\n", 20_000), 1, 0, textfile.ErrAmbiguousSeparator},
		"a mark within a cell":            {"a,b\n1,5\" disk\n", 2, 4, textfile.ErrQuotes},
		"a mark that is never closed":     {"a,b\n1,\"x\n2,y\n", 2, 0, textfile.ErrQuotes},
		"the same in a long file":         {"a,b\n1,\"x\n" + strings.Repeat("2,"+strings.Repeat("y", 1000)+"\n", 2000), 2, 0, textfile.ErrQuotes},
		"a line without end":              {"a,b\n" + strings.Repeat("x", 100_000), 2, 0, textfile.ErrLongLine},
	} {
		_, err := rows(row.text)
		place := new(textfile.PositionError)
		if !errors.Is(err, row.want) || !errors.As(err, &place) || place.Line != row.line || place.Column != row.column {
			t.Errorf("%s: %v, want line %d, column %d: %v", name, err, row.line, row.column, row.want)
		}
	}
}

func TestNumbers_decimalMark(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ texts, want []string }{
		"points":                      {[]string{"0.25", "1,200.75", "1,300", "1,000,000"}, []string{"0.25", "1200.75", "1300", "1000000"}},
		"commas":                      {[]string{"0,25", "1.200,75", "1.300", "12"}, []string{"0.25", "1200.75", "1300", "12"}},
		"spaces and apostrophes":      {[]string{"0,25", "1\u00a0200,75", "1\u202f300", "1'400"}, []string{"0.25", "1200.75", "1300", "1400"}},
		"shown by a later one":        {[]string{"1,500", "2,000.5"}, []string{"1500", "2000.5"}},
		"words and exponents":         {[]string{"soon", "2e-05", "-1"}, []string{"soon", "2e-05", "-1"}},
		"nothing shows which":         {[]string{"1,500"}, []string{"1,500 can be read as 1500 and as 1.5000; write one of these"}},
		"a mark that changes":         {[]string{"0.25", "0,5"}, []string{"0.25", "0,5 uses points and commas inconsistently; use one decimal mark in all numbers"}},
		"groups that are no thousand": {[]string{"0.25", "1,20.5"}, []string{"0.25", "1,20.5 uses points and commas inconsistently; use one decimal mark in all numbers"}},
	} {
		var n textfile.Numbers
		for _, text := range row.texts {
			n.Learn(text)
		}
		var got []string
		for _, text := range row.texts {
			plain, err := n.Plain(text)
			if err != nil {
				plain = err.Error()
			}
			got = append(got, plain)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}
