package document_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/testutil/golden"
)

// sample has every kind of block, with text in each of its strings.
func sample(text string) *document.Document {
	d := &document.Document{
		Command: "plan", Verdict: "MISSED", Tone: document.Bad, Headline: "the limit is missed" + text, Question: "at 80 msg/s" + text, Subject: "orders" + text,
		Save: "spillway profile set orders.yaml workers.count=4" + text,
		Next: []series.Next{{Why: "verify it" + text, Command: "spillway plan --verify" + text}},
	}

	opening := d.Section("")
	opening.Add(
		document.Note{Importance: document.Essential, Label: "Why" + text, Texts: []string{"the handlers are busy" + text, "the quota is reached"}, Tone: document.Bad},
		document.Figures{Importance: document.Essential, Items: []document.Figure{
			{Name: "Latency p99" + text, Value: "2.5 s" + text, Current: "9 s" + text, Limit: "< 2 s" + text, Status: "missed" + text, Tone: document.Bad},
			{Name: "Workers", Value: "4", Current: "3", Detail: "of 6 handlers" + text},
		}},
		document.Note{Importance: document.Important, Label: "Settings", Code: []string{"--set workers.count=4" + text}},
		document.Figures{Importance: document.Useful, Items: []document.Figure{{Name: "Throughput", Value: "80 msg/s", Detail: "mean"}}},
		document.Timeline{
			Description: "age over time" + text, Seconds: 600, Start: "noon" + text, Shade: document.Shade{Name: "the outage" + text, From: 60, To: 120},
			DateAt: func(second float64) time.Time { return time.Unix(int64(second), 0).UTC() },
			Panels: []document.Panel{{Title: "Age" + text, IsDuration: true, Limit: 2, Series: []document.Series{{Name: "new" + text, Colour: document.Teal, Values: []float64{0, 3, 1}}}}},
		},
	)

	runs := document.Table{Head: []string{"workers" + text, "msg/s", "limited by", "run"}, Hint: "Each run took 5 s." + text}
	runs.Rows = [][]document.Cell{{{Text: "3" + text, Code: text}, {Text: "61"}, document.Prose("handlers" + text), {Links: []document.Link{{Text: "run-01" + text, Href: "./run-01/report.html"}}}}}
	number := func(x float64) string { return fmt.Sprint(x) }
	details := d.Section("Runs" + text)
	details.Add(
		document.Plot{
			Title: "Throughput" + text, X: document.Axis{Title: "workers" + text, Format: number}, Y: document.Axis{Title: "msg/s", Format: number},
			Lines: []document.Line{{Name: "measured" + text, Colour: document.Teal, Points: []document.Point{{X: 3, Y: new(61.0)}}}},
			Marks: []document.Mark{{X: 3, Text: "now" + text}},
		},
		document.Changes{Title: "change" + text, Legend: "A dot is a median." + text, Rows: []document.Change{{Name: "Latency" + text, Values: text, Outcome: text, Median: new(1.2)}}},
		runs,
	)
	details.Note(document.Detail, "", "1. a first remark"+text, "a second one")
	return d
}

func TestRenderers(t *testing.T) {
	t.Parallel()
	d := sample("")
	pipe := document.Terminal{Page: "out/report.html", Program: "bin/spillway"}
	golden.Equal(t, "screen.txt", pipe.Screen(d))
	golden.Equal(t, "narrow.txt", document.Terminal{Columns: 40}.Screen(d))
	golden.Equal(t, "full.txt", pipe.Full(d))
	golden.Equal(t, "comment.md", document.Markdown(d))
	golden.Equal(t, "page.html", documenttest.Page(t, d))
}

func TestRenderers_keepTextAsText(t *testing.T) {
	t.Parallel()
	d := sample(" <img src=x> [a](http://b) @user | ``` \x1b[2J\n# title")
	for format, text := range map[string]string{"page": documenttest.Page(t, d), "comment": documenttest.Comment(t, d)} {
		if markup := regexp.MustCompile(`<img|href="http|<h1>title`).FindString(text); markup != "" {
			t.Errorf("the %s has %q:\n%s", format, markup, text)
		}
	}

	for _, text := range []string{document.Terminal{}.Screen(d), document.Terminal{}.Full(d)} {
		if strings.Contains(text, "\x1b") || strings.Contains(text, "\n# title") {
			t.Errorf("control characters in:\n%s", text)
		}
	}
}

func TestTerminal_redactsBeforeItWraps(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("s3cret", 20)
	d := &document.Document{Headline: token}
	d.Section("").Note(document.Essential, "Changed", token)

	terminal := document.Terminal{Columns: 80, Redact: strings.NewReplacer(token, "xxxxx").Replace}
	if text := terminal.Screen(d) + terminal.Full(d); strings.Contains(text, "s3cret") {
		t.Errorf("the secret shows:\n%s", text)
	}
}

// drawn is a document whose every text and row is between the marks of a number, as in "«7 words 7»".
type drawn struct {
	document.Document

	importance []document.Importance // by number
	essentials int
}

func (d *drawn) text(importance document.Importance, words int) string {
	d.importance = append(d.importance, importance)
	if importance == document.Essential {
		d.essentials++
	}
	return fmt.Sprintf("«%[1]d %[2]s%[1]d»", len(d.importance)-1, strings.Repeat("a; b. C ", words))
}

func draw(random *rand.Rand) *drawn {
	d := &drawn{Document: document.Document{Verdict: "PASS", Headline: "fine"}}
	section := d.Section("")
	for range 1 + random.IntN(12) {
		importance := document.Importance(random.IntN(4))
		note := document.Note{Importance: importance, Label: "Note"}
		table := document.Table{Importance: importance, Head: []string{"name", "value"}}
		figures := document.Figures{Importance: importance}

		kind := random.IntN(3)
		for range 1 + random.IntN(5) {
			switch kind {
			case 0:
				note.Texts = append(note.Texts, d.text(importance, random.IntN(20)))
			case 1:
				table.AddRow("row", d.text(importance, 0))
			default:
				figures.Items = append(figures.Items, document.Figure{Name: "Figure", Value: d.text(importance, 0), Limit: strings.Repeat("< 1", random.IntN(2))})
			}
		}
		section.Add(note, table, figures)
	}
	return d
}

// marksIn returns each marked text of an output by its number.
func marksIn(output string) map[string]string {
	texts := map[string]string{}
	for _, match := range regexp.MustCompile(`«(\d+) [^«»]*»?`).FindAllStringSubmatch(strings.Join(strings.Fields(output), " "), -1) {
		texts[match[1]] = match[0]
	}
	return texts
}

func TestDrawnDocuments_showTheSameInEveryFormat(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		d := draw(random)
		full := marksIn(document.Terminal{}.Full(&d.Document))
		page := marksIn(documenttest.Text(documenttest.Page(t, &d.Document)))
		comment := marksIn(documenttest.Text(documenttest.Comment(t, &d.Document)))
		screen := document.Terminal{}.Screen(&d.Document)
		shown := marksIn(screen)

		for i, importance := range d.importance {
			number := fmt.Sprint(i)
			text, isShown := shown[number]
			switch want := full[number]; {
			case want == "" || page[number] != want || comment[number] != want || (isShown && text != want):
				t.Fatalf("text %d is %q on the screen, %q in full, %q on the page and %q in Markdown", i, text, want, page[number], comment[number])
			case isShown == (importance == document.Detail) && (isShown || importance == document.Essential):
				t.Fatalf("text %d has importance %d:\n%s", i, importance, screen)
			case !isShown && importance != document.Detail && !strings.Contains(screen, "Omitted: ") && !strings.Contains(screen, "more rows"):
				t.Fatalf("text %d is left out in silence:\n%s", i, screen)
			}
		}
		if strings.Count(screen, "\n") > document.ScreenLines && len(shown) > d.essentials {
			t.Fatalf("the screen is too long:\n%s", screen)
		}
	}
}

func TestScreen_dropsTheLeastImportantFirst(t *testing.T) {
	t.Parallel()
	d := &document.Document{Headline: "fine"}
	section := d.Section("")
	for i, importance := range []document.Importance{2, 1, 2, 2, 3, 2, 2, 2, 3} {
		section.Note(importance, fmt.Sprint("F", i), strings.Repeat("word ", 35)+"end")
	}

	if got, want := (document.Terminal{}).Screen(d), "  Omitted: 2 notes (F1, F7); see Details\n"; !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}

func TestMarkdown_fitsAComment(t *testing.T) {
	t.Parallel()
	d := sample("")
	for range 500 {
		d.Section("Class").Note(document.Detail, "Note", strings.Repeat("<long> ", 1000))
	}

	comment := document.Markdown(d)
	if len(comment) > 65_536 || !strings.Contains(comment, "Latency p99") || !strings.HasSuffix(comment, "does not fit a comment.\n") {
		t.Errorf("%d bytes, which end with %q", len(comment), comment[len(comment)-200:])
	}
}

func TestMarkdown_foldsOnlyTheRowsThatAreNotKept(t *testing.T) {
	t.Parallel()
	d := &document.Document{}
	d.Section("").Add(document.Table{Importance: document.Useful, KeptRows: 1, Rows: [][]document.Cell{document.Cells("missed"), document.Cells("fine")}})

	open, folded, _ := strings.Cut(document.Markdown(d), "<details>")
	if !strings.Contains(open, "missed") || strings.Contains(open, "fine") || !strings.Contains(folded, "fine") {
		t.Errorf("open:\n%s\nfolded:\n%s", open, folded)
	}
}

func TestScreen_keepsTheBriefFormOfANote(t *testing.T) {
	t.Parallel()
	d := &document.Document{Headline: "fine"}
	section := d.Section("")
	section.Add(document.Note{Importance: document.Important, Label: "Limit", Texts: []string{strings.Repeat("word ", 60)}, Brief: "pool"})
	section.Add(document.Note{Importance: document.Essential, Label: "Fix", Texts: []string{strings.Repeat("word ", 300)}, Brief: "wait"})

	if got := (document.Terminal{}).Screen(d); !strings.Contains(got, "  Limit  pool\n  Fix    wait\n  Omitted: 2 notes (Limit, Fix)") {
		t.Errorf("want the brief form in\n%s", got)
	}
}
