//go:build all

package evidence

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"spillway/internal/testutil/must"
)

func TestOnlyThePartBetweenTheMarksIsWritten(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "page.md")
	const before, after = "before\n<!-- a -->\n", "<!-- /a -->\nafter\n<!-- b -->\nb\n<!-- /b -->\n"
	must.Do(t, os.WriteFile(path, []byte(before+"old\n"+after), 0o600))
	must.Do(t, WritePart(path, "a", "new\n"))
	if got, err := os.ReadFile(path); err != nil || string(got) != before+"new\n"+after {
		t.Errorf("%q, %v", got, err)
	}
	if err := WritePart(path, "c", "x"); !errors.Is(err, errMarks) {
		t.Errorf("a part without marks: %v, want errMarks", err)
	}
}

func TestWithoutTargets(t *testing.T) {
	t.Parallel()
	plain := Table("Other.", [][]string{{"a", "b", "c"}, {"1", "2", "3"}})
	text := Table("Caption.", [][]string{{"measure", TargetColumn, "pairs"}, {"speed", "met", "10"}}) + TargetLine + "met.\n\n" + plain
	want := Table("Caption.", [][]string{{"measure", "pairs"}, {"speed", "10"}}) + "\n" + plain
	if got := withoutTargets(text); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWithColumn_fillsTheRowsByLabel(t *testing.T) {
	t.Parallel()
	table := Table("Caption.", [][]string{{"measure", "result"}, {"CPU[^a]", "1"}, {"memory", "2"}}) + "\n[^a]: A note.\n"
	const want = "Caption.\n\n| measure | result | fast |\n|---|---:|---:|\n| CPU[^a] | 1 | 3 |\n| memory | 2 |  |\n\n[^a]: A note.\n"

	if got := WithColumn(table, "fast", map[string]string{"CPU": "3"}); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWithoutTables_keepsCaptionAndTotals(t *testing.T) {
	t.Parallel()
	text := Table("Caption.", [][]string{{"case"}, {"pool"}}) + "\nRight: 1 of 1.\n"

	if got, want := WithoutTables(text), "Caption.\n\nRight: 1 of 1.\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
