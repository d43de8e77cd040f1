package drill

import (
	"errors"
	"fmt"
	"html"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
	"spillway/internal/upgrade"
	"spillway/profiles"
)

// This file recovers the Answer of a directory that has no saved one, such as a directory that
// release 16933ef2 wrote.

// The parts of that release's page, in which html/template has escaped every text. The patterns with two groups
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

// RecoverSuite returns the answer of a service's drills from their page, and from their runs in
// dir. The runs alone are not enough: a skipped drill has no run, and the run of an inconclusive
// drill may have passed.
func RecoverSuite(dir, page string) (*Answer, error) {
	headline := unescapedGroups(pageHeadline, page)
	sections := pageSection.FindAllString(page, -1)
	if headline[2] != strconv.Itoa(len(sections)) || !strings.Contains(page, "</html>") {
		return nil, errors.New("it is not a complete page of drills")
	}
	a := &Answer{Report: Report{Name: headline[1]}}
	for _, section := range sections {
		o, err := recoverResult(dir, section, html.UnescapeString(page))
		if err != nil {
			return nil, err
		}
		a.Drills = append(a.Drills, o)
	}
	return a, nil
}

// recoverResult returns the result in a section of the page, whose unescaped text is pageText.
func recoverResult(dir, section, pageText string) (Result, error) {
	heading := unescapedGroups(pageTitle, section)
	status := Status(heading[1])
	title := heading[2]
	about := unescapedGroups(pageAbout, section)
	o := Skip(strings.ReplaceAll(title, " ", "-"), "")
	o.Status = status
	if err := o.checkSaved(); err != nil {
		return o, err
	}
	if runID := about[2]; runID != "" {
		res, err := upgrade.ReadResult(filepath.Join(dir, o.Name))
		if err != nil {
			return o, fmt.Errorf("drill %s: %w", o.Name, err)
		}
		o = resultOfRun(o.Name, res)
		o.Status = status
		o.RunID = runID
		o.recoverFindings(res, title, pageText)
	}
	o.Title = title
	o.Description = about[1]
	o.Summary = unescapedGroups(pageLine, section)[1]
	if len(o.Problems) > 0 && o.Problems[0].What == o.Summary { // the page shows the cause separately
		o.Summary = result.Joined(": ", o.Summary, o.Problems[0].Why)
	}
	o.Details = unescapedGroups(pageDetails, section)[1]
	o.Reproduce = unescapedGroups(pageReproduce, section)[1]
	o.recoverNotes(section)
	if o.Status == Inconclusive {
		o.ExitCode = result.ExitInvalid
	}
	if o.Status == Inconclusive || o.Status == Skipped {
		o.Reasons = []string{o.Summary}
	}
	return o, nil
}

// recoverFindings adds why the drill failed, and those warnings of its run that the page lists.
func (o *Result) recoverFindings(res *result.Result, title, pageText string) {
	if o.Status == Fail {
		o.Problems = res.Problems()
	}
	for _, p := range o.Problems {
		o.Remedies = append(o.Remedies, p.Fix)
	}
	for _, f := range res.Findings {
		if strings.Contains(pageText, f.Message()+" ("+title+")") {
			o.Warnings = append(o.Warnings, f)
		}
	}
}

func (o *Result) recoverNotes(section string) {
	for _, note := range pageNote.FindAllStringSubmatch(section, -1) {
		if text := html.UnescapeString(note[2]); note[1] == "" {
			o.Notes = append(o.Notes, text)
		} else {
			o.Earlier = append(o.Earlier, text)
			o.Attempts++
		}
	}
}

// unescapedGroups returns the unescaped groups of the first match. They are empty if there is none.
func unescapedGroups(pattern *regexp.Regexp, text string) []string {
	groups := make([]string, 1+pattern.NumSubexp())
	for i, group := range pattern.FindStringSubmatch(text) {
		groups[i] = html.UnescapeString(group)
	}
	return groups
}

// RecoverBuiltIn returns the answer of the built-in drills whose runs are in dir. It returns nil if dir has no
// run, or one of another kind.
func RecoverBuiltIn(dir string) (*Answer, error) {
	files, _ := fs.Glob(os.DirFS(dir), "*/"+result.FileResult) // the pattern is valid
	isOther := func(file string) bool {
		return !IsRandom(file) && !slices.Contains(profiles.Drills(), filepath.Dir(file))
	}
	if len(files) == 0 || slices.ContainsFunc(files, isOther) {
		return nil, nil
	}
	var results []Result
	for _, file := range files {
		res, err := upgrade.ReadResult(filepath.Join(dir, file))
		if err != nil {
			return nil, err
		}
		if res.Service != nil { // some drills of a service have the names of built-in ones
			return nil, nil
		}
		results = append(results, resultOfRun(filepath.Dir(file), res))
	}
	a := BuiltInAnswer(results, nil)
	a.Incomplete = "the directory has only runs, so drills that were skipped or not run are missing"
	return a, nil
}

func resultOfRun(name string, res *result.Result) Result {
	return NewResult(name, res, nil, res.Run.FinishedAt.Sub(res.Run.StartedAt).Seconds())
}
