package decoding

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestParseChange(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`public.t: INSERT: id[integer]:1 a[text[]]:'{a,"b c"}' n[text]:null b[bit]:B'1'`:        `[{public t}] insert [] [{id integer 1 false false} {a text[] {a,"b c"} false false} {n text  true false} {b bit 1 false false}]`,
		`s."a: ""b": UPDATE: "x["["my]:type"]:'it''s new-tuple:' t[text]:unchanged-toast-datum`: `[{s a: "b}] update [] [{x[ "my]:type" it's new-tuple: false false} {t text  false true}]`,
		`public.t: UPDATE: old-key: new-tuple: n[text]:'null'`:                                  `[{public t}] update [] [{n text null false false}]`,
		`public.t: DELETE: (no-tuple-data)`:                                                     `[{public t}] delete [] []`,
		`public.a, public.b: TRUNCATE: restart_seqs cascade`:                                    `[{public a} {public b}] truncate [] []`,
		`public.t: INSERT: a[text]:'secret`:                                                     ``,
		`public.t: INSERT: a[text:1`:                                                            ``,
		`public.t: MERGE:`:                                                                      ``,
	} {
		var c Change
		tables, err := parseChange(line, &c)
		if got := fmt.Sprint(tables, " ", c.Op, " ", c.Old, " ", c.New); (err == nil && got != want) || (err != nil && want != "") {
			t.Errorf("%s:\n got %s, %v\nwant %s", line, got, err, want)
		}
	}
}

func TestParseCommit(t *testing.T) {
	t.Parallel()
	c, err := parseCommit("4294967295 (at 2026-01-02 03:04:05.06+00)")
	if err != nil || c.XID != 1<<32-1 || !c.At.Equal(time.Date(2026, 1, 2, 3, 4, 5, 6e7, time.UTC)) {
		t.Errorf("%+v, %v", c, err)
	}
}

// FuzzParseChange checks that any text is survived, and that any names and values come back as they were.
func FuzzParseChange(f *testing.F) {
	f.Add(`public.t: UPDATE: old-key: a[text]:'' new-tuple: a[text]:'x'`, `a"[b`, `it's ]:'`)
	f.Fuzz(func(t *testing.T, line, name, value string) {
		var c Change
		_, _ = parseChange(line, &c)
		_, _ = parseCommit(line)
		id, literal := `"`+strings.ReplaceAll(name, `"`, `""`)+`"`, "'"+strings.ReplaceAll(value, "'", "''")+"'"
		column := " " + id + "[" + id + "[]]:" + literal
		tables, err := parseChange(id+"."+id+": UPDATE: old-key:"+column+" new-tuple:"+column+column, &c)
		want := Column{Name: name, Type: id + "[]", Value: value}
		if err != nil || tables[0] != (relation{name, name}) || !reflect.DeepEqual(c, Change{Op: Update, WholeOld: true, Old: []Column{want}, New: []Column{want, want}}) {
			t.Errorf("%v, %+v, %v", tables, c, err)
		}
	})
}
