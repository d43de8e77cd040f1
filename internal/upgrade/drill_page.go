package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// The parts of the drills' page of 16933ef2, in which html/template has escaped every text. The patterns with two groups
// capture: the profile's name and the number of drills (pageHeadline), status and title (pageTitle), description and
// run id (pageAbout), and the prefix of an earlier attempt and the text (pageNote).
var (
	pageHeadline  = regexp.MustCompile(`<h1><bdi>([^<]*)</bdi>: \d+ of (\d+) drill`)
	pageSection   = regexp.MustCompile(`(?s)<section class="drill .*?</section>`)
	pageTitle     = regexp.MustCompile(`<span class="status \w*">([^<]*)</span> (?:<a [^>]*>)?([^<]*)`)
	pageAbout     = regexp.MustCompile(`<p class="about">([^<]*?)(?: Run <bdi>([^<]*)</bdi>)?</p>`)
	pageNote      = regexp.MustCompile(`<p class="about"><bdi>(attempt \d+ )?([^<]*)`)
	pageLine      = regexp.MustCompile(`<p(?: class="what"><strong)?><bdi>([^<]*)`)
	pageDetails   = regexp.MustCompile(`<dt>Details</dt><dd><code>([^<]*)`)
	pageReproduce = regexp.MustCompile(`<dt>Reproduce</dt><dd><code>([^<]*)`)
)

// DrillOfRun returns today's answer of a single drill, as far as its run tells it. run is nil if the drill has none.
type DrillOfRun func(name string, run *result.Result) json.Marshaler

// DrillsPage returns today's answer.json for the drills of a service that 16933ef2 saved only as a page, and as runs in
// dir. The runs alone are not enough: a skipped drill has no run, and the run of an inconclusive drill may have passed.
func DrillsPage(dir, page string, ofRun DrillOfRun) ([]byte, error) {
	headline := unescapedGroups(pageHeadline, page)
	sections := pageSection.FindAllString(page, -1)
	if headline[2] != strconv.Itoa(len(sections)) || !strings.Contains(page, "</html>") {
		return nil, errors.New("it is not a complete page of drills")
	}

	reader := pageReader{dir: dir, text: html.UnescapeString(page), ofRun: ofRun}
	var drills []node
	contexts := node{}
	for _, section := range sections {
		drill, context, err := reader.readDrill(section)
		if err != nil {
			return nil, err
		}
		drills = append(drills, drill)
		contexts[textAt(drill, "name")] = context
	}

	return json.Marshal(node{"schema": "spillway.drills/1", "command": "drill", "name": headline[1], "drills": drills, "context": contexts})
}

type pageReader struct {
	dir   string
	text  string // of the whole page, unescaped
	ofRun DrillOfRun
}

// readDrill returns what the keys "drills" and "context" of an answer have for a section of the page.
func (p pageReader) readDrill(section string) (drill, context node, err error) {
	heading := unescapedGroups(pageTitle, section)
	about := unescapedGroups(pageAbout, section)
	name := strings.ReplaceAll(heading[2], " ", "-")
	if !filepath.IsLocal(name) || name != filepath.Base(name) {
		return nil, nil, fmt.Errorf("%q is not the name of a drill", name)
	}

	var run *result.Result
	if hasRun := about[2] != ""; hasRun {
		if run, err = ReadResult(filepath.Join(p.dir, name)); err != nil {
			return nil, nil, fmt.Errorf("drill %s: %w", name, err)
		}
	}

	if drill, context, err = p.decodeDrill(name, run); err != nil {
		return nil, nil, err
	}

	drill["status"] = heading[1]
	drill["title"] = heading[2]
	drill["description"] = about[1]
	drill["run_id"] = about[2]
	drill["summary"] = unescapedGroups(pageLine, section)[1]
	drill["details"] = unescapedGroups(pageDetails, section)[1]
	drill["reproduce"] = unescapedGroups(pageReproduce, section)[1]
	addNotesOfPage(drill, section, run != nil)
	if run != nil {
		drill["warnings"] = p.listedWarnings(run, heading[2])
	}

	explainStatus(drill, context, run)
	return drill, context, nil
}

func (p pageReader) decodeDrill(name string, run *result.Result) (drill, context node, err error) {
	text, err := json.Marshal(p.ofRun(name, run))
	if err != nil {
		return nil, nil, err
	}

	var answer node
	if err := json.Unmarshal(text, &answer); err != nil {
		return nil, nil, err
	}
	return listAt[node](answer, "drills")[0], nodeAt(nodeAt(answer, "context"), name), nil
}

// listedWarnings returns those findings of a drill's run that the page lists.
func (p pageReader) listedWarnings(run *result.Result, title string) (warnings []result.Finding) {
	for _, f := range run.Findings {
		if strings.Contains(p.text, f.Message()+" ("+title+")") {
			warnings = append(warnings, f)
		}
	}
	return warnings
}

// addNotesOfPage adds the notes and the earlier attempts of a section.
func addNotesOfPage(drill node, section string, hasRun bool) {
	notes := append([]string{}, listAt[string](drill, "notes")...)
	earlier := []string{}
	for _, note := range pageNote.FindAllStringSubmatch(section, -1) {
		if text := html.UnescapeString(note[2]); note[1] == "" {
			notes = append(notes, text)
		} else {
			earlier = append(earlier, text)
		}
	}

	attempts := len(earlier)
	if hasRun {
		attempts++
	}

	drill["notes"] = notes
	drill["earlier"] = earlier
	drill["attempts"] = attempts
}

// explainStatus adds why a drill did not pass. run may be nil.
func explainStatus(drill, context node, run *result.Result) {
	switch status := textAt(drill, "status"); {
	case status == "fail" && run != nil:
		addProblems(drill, context, describe.Problems(run))
	case status == "inconclusive":
		drill["exit_code"] = result.ExitInvalid
		drill["reasons"] = []any{drill["summary"]}
	case status == "skipped":
		drill["reasons"] = []any{drill["summary"]}
	}
}

func addProblems(drill, context node, problems []result.Problem) {
	var saved []node
	var remedies []string
	for _, p := range problems {
		saved = append(saved, node{"what": p.What, "why": p.Why, "fix": p.Fix})
		remedies = append(remedies, p.Fix)
	}

	context["problems"] = saved
	drill["remedies"] = remedies
	if len(problems) > 0 && problems[0].What == textAt(drill, "summary") { // the page shows the cause separately
		drill["summary"] = result.Joined(": ", problems[0].What, problems[0].Why)
	}
	context["diagnoses"] = countDiagnoses(saved, textAt(drill, "summary"), remedies)
}

// unescapedGroups returns the unescaped groups of the first match. They are empty if there is none.
func unescapedGroups(pattern *regexp.Regexp, text string) []string {
	groups := make([]string, 1+pattern.NumSubexp())
	for i, group := range pattern.FindStringSubmatch(text) {
		groups[i] = html.UnescapeString(group)
	}
	return groups
}
