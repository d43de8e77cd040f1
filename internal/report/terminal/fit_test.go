package terminal

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestScreen_leavesOutWholeNotes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		s := Screen{Verdict: "PASS", Headline: "fine", Links: []Field{{Label: "Details", Text: "spillway report out"}}}
		var notes []string
		for field := range 1 + random.IntN(12) {
			var items []string
			for range 1 + random.IntN(4) {
				// A note has a semicolon and a full stop of its own, at which it must not be cut either.
				items = append(items, fmt.Sprintf("<%[1]d> %[2]s; do this. Or that </%[1]d>", len(notes)+len(items), strings.Repeat("a word ", random.IntN(30))+"more"))
			}
			notes = append(notes, items...)
			s.Fields = append(s.Fields, listField(fmt.Sprint("F", field), random.IntN(4), items...))
		}
		text := s.Text(80)
		words := strings.Join(strings.Fields(text), " ")
		omitted := 0
		for i, note := range notes {
			if !strings.Contains(words, note) {
				omitted++
				if strings.Contains(words, fmt.Sprintf("<%d>", i)) {
					t.Fatalf("note %d is cut:\n%s", i, text)
				}
			}
		}
		saysSo := strings.Contains(words, fmt.Sprintf("Omitted: %d note", omitted)) && strings.Contains(words, "; see Details")
		if strings.Count(text, "\n") > ScreenLines || saysSo != (omitted > 0) {
			t.Fatalf("%d notes were left out of:\n%s", omitted, text)
		}
	}
}

func TestScreen_leavesOutTheLeastImportantFirst(t *testing.T) {
	t.Parallel()
	threeLines := strings.Repeat("word ", 35) + "end"
	s := Screen{Headline: "fine"}
	for i, share := range []int{3, 0, 3, 1, 3, 3, 2, 3, 3} {
		s.Fields = append(s.Fields, listField(fmt.Sprint("F", i), share, threeLines))
	}
	if got, want := s.Text(80), "  Omitted: 2 notes (F1, F3); see Details\n"; !strings.HasSuffix(got, want) {
		t.Errorf("no %q at the end of\n%s", want, got)
	}
}

func TestLeadingClauses(t *testing.T) {
	t.Parallel()
	for limit, want := range map[int]string{30: "it failed; raise it; or not", 22: "it failed; raise it; see Details", 15: "it failed; see Details", 5: "see Details"} {
		if got := leadingClauses("it failed; raise it; or not", limit); got != want {
			t.Errorf("in %d runes: %q, want %q", limit, got, want)
		}
	}
}

func TestLeadingClauses_endsOutsideParenthesesAndQuotations(t *testing.T) {
	t.Parallel()
	for _, inner := range []string{"(one; two)", "`begin; commit`", `"one; two"`} {
		text := "it failed; see " + inner + " and the many words that follow"
		if got, want := leadingClauses(text, 40), "it failed; see Details"; got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestScreen_endsNoSentenceWithinAQuotation(t *testing.T) {
	t.Parallel()
	text := `It failed. The log says "No route. Giving up after ` + strings.Repeat("very ", 100) + `many attempts".`
	s := Screen{Headline: "fine", Fields: []Field{{Label: "Why", Text: text, Lines: 3}, fixField(strings.Repeat("word ", 280))}}
	if got := s.Text(80); !strings.Contains(got, "  Why  It failed.\n") {
		t.Errorf("want only the first sentence in\n%s", got)
	}
}
