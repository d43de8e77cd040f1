package report_test

import (
	"bytes"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"
	htmlrenderer "github.com/yuin/goldmark/renderer/html"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// drilled returns the report of a gate with a base, to which it adds checks.
func drilled(t *testing.T, status gate.Status, change func(*gatetest.Service), checks ...gate.Check) *gate.Report {
	t.Helper()
	r := gatetest.Gated(t, 1, nil, change)
	r.Base = "1a2b3c4, the merge base with origin/main"
	r.Checks = slices.Concat(r.Checks, []gate.Check{{Name: "drill duplicate-delivery", Status: gate.Pass, Reason: "6 duplicates, none applied twice", Final: true}}, checks)
	r.Status = status
	return r
}

func TestGateMarkdown_golden(t *testing.T) {
	t.Parallel()
	lost := resulttest.Runs(1, 40, 2)
	gatetest.Loses(lost[0])
	for name, r := range map[string]*gate.Report{
		"pass": drilled(t, gate.Pass, nil,
			gate.Check{Name: "drill crash-before-ack", Status: gate.Known, Reason: "the baseline fails it too: 2 messages were lost", Final: true},
			gate.Check{Name: "tables", Status: gate.Info, Reason: "`bills` replaces `invoices`", Final: true}),
		"n-plus-1": drilled(t, gate.Fail, gatetest.NPlusOne),
		"drill": drilled(t, gate.Broken, nil,
			gate.Check{Name: "drill crash-before-ack", Status: gate.Broken, Reason: "6 messages were acked and lost"},
			gate.Check{Name: "drill failed-commit", Status: gate.Unknown, Reason: "fail, and not compared with the baseline"}),
		"broken": gatetest.Judged(t, resulttest.Runs(1, 40, 1), lost, true),
	} {
		golden.Equal(t, "golden/gate-"+name+".md", golden.Rendered(t, report.GateMarkdown, r))
	}
}

func TestGateMarkdown_showsOwnCostsOnlyIfJudged(t *testing.T) {
	t.Parallel()
	for _, judged := range []bool{false, true} {
		policy := gate.Default()
		policy.OwnCost = judged
		r := gatetest.JudgedBy(t, policy, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2), true)
		if !slices.ContainsFunc(r.Checks, func(c gate.Check) bool { return strings.HasPrefix(c.Name, compare.OwnCostPrefix) }) {
			t.Fatal("the runs have no own cost")
		}
		if text := golden.Rendered(t, report.GateMarkdown, r); strings.Contains(text, "spillway's") != judged {
			t.Errorf("judged is %v:\n%s", judged, text)
		}
	}
}

var (
	htmlTag  = regexp.MustCompile(`<[^>]*>`)
	htmlCode = regexp.MustCompile(`<code>.*?</code>`)
)

// renderedComment returns the HTML of a comment, with raw HTML let through, as GitHub does.
func renderedComment(t *testing.T, r *gate.Report) string {
	t.Helper()
	var page bytes.Buffer
	renderer := goldmark.New(goldmark.WithExtensions(extension.GFM), goldmark.WithRendererOptions(htmlrenderer.WithUnsafe()))
	must.Do(t, renderer.Convert([]byte(golden.Rendered(t, report.GateMarkdown, r)), &page))
	return page.String()
}

func TestGateMarkdown_usersTextStaysText(t *testing.T) {
	t.Parallel()
	const sql = "select '<b>' || a_b * @all from t"
	commentWith := func(text string) string {
		r := drilled(t, gate.Fail, nil,
			gate.Check{Name: "log", Status: gate.Fail, Reason: text + " in `" + sql + "`"},
			gate.Check{Name: text, Status: gate.Info, Reason: "is a new table"},
			gate.Check{Name: "drill poison", Status: gate.Known, Reason: text})
		r.AcceptedFor = []string{text}
		return renderedComment(t, r)
	}
	wantTags := htmlTag.FindAllString(commentWith("plain"), -1)
	for _, text := range []string{
		"a`b", "a ` b", "a ```", "it's `open", "a | b", "</details><img src=x>", "@all #1", "a\n\n# b\n- c", "**a** _b_ [c](d) ~~e~~ $f$", `a\`, "&lt;",
	} {
		page := commentWith(text)
		if tags := htmlTag.FindAllString(page, -1); !slices.Equal(tags, wantTags) {
			t.Errorf("%q changes the structure:\n%s", text, page)
		}
		if code := htmlCode.FindAllString(page, -1); len(code) != 1 || html.UnescapeString(code[0]) != "<code>"+sql+"</code>" {
			t.Errorf("%q: code %q, want the SQL", text, code)
		}
		shown := html.UnescapeString(htmlTag.ReplaceAllString(htmlCode.ReplaceAllString(page, ""), ""))
		if n := strings.Count(strings.ReplaceAll(shown, "\u200b", ""), result.Plain(text)); n != 4 || strings.Contains(shown, "@all") || strings.Contains(shown, "#1") {
			t.Errorf("%q is shown %d times, want 4, and never as a reference:\n%s", text, n, shown)
		}
	}
}

func TestGateMarkdown_showsAnIgnoredTrailerUnfolded(t *testing.T) {
	t.Parallel()
	g := gate.Gate{Policy: gate.Default(), Allowances: []gate.Trailer{{Value: "<all>", Commit: "1a2b3c4"}}}
	r := must.Get(g.Judge(compare.Side{Runs: resulttest.Runs(10, 40, 1)}, compare.Side{Runs: resulttest.Runs(10, 44, 2)}, true))(t)
	unfolded, _, _ := strings.Cut(golden.Rendered(t, report.GateMarkdown, r), "<details>")
	if want := "- **Ignored:** Spillway-Allow&#58; &#60;all&#62; (commit 1a2b3c4) has no effect"; !strings.Contains(unfolded, want) {
		t.Errorf("no %q in\n%s", want, unfolded)
	}
}
