// Package rundoc builds the document of a run, or of several side by side, from what the runs have stored. It judges nothing.
package rundoc

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/web"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// maxHeadlinePart is the number of runes of the name, and of the list of checks, in the headline.
const maxHeadlinePart = 120

// Document returns the document of one run, or one that compares several with the first. Only HTML adds the charts.
func Document(runs ...*Run) *document.Document { return build(runs, &chartSet{}) }

func build(runs []*Run, charts *chartSet) *document.Document {
	if len(runs) > 1 {
		return sideBySideDocument(runs, charts)
	}

	run := runs[0]
	r := run.Result
	d := &document.Document{
		Command: "run", Verdict: r.Verdict.Word(), Tone: ToneOf(r.Verdict), Headline: nameOf(r) + ": " + Headline(r),
		Subject: result.Joined(" · ", describe.RunSettings(r).Text, web.Date(r.Run.StartedAt), r.Run.ID),
	}
	if run.ParentHref != "" {
		d.Parent = &document.Link{Text: "Part of a " + cmp.Or(parentCommand(r), "series of runs"), Href: run.ParentHref}
	}

	opening := d.Section("")
	addOpening(opening, run)
	opening.Add(charts.mainPlaces())

	d.Section("Predicted effect of the advice").Add(words.Prediction(r.Advice))
	addClasses(d.Section("Message classes"), r)
	addQueues(d.Section("Work queues"), r)
	d.Section("Thresholds").Add(thresholdsTable(r))
	addJournal(d.Section("Messages with a problem"), run, charts)
	addStorms(d.Section("Faults and retry storms"), r)
	d.Section("HTTP requests").Add(requestsTable(r))
	addOutcomes(d.Section("Outcomes of "+result.Plural(int(r.Messages.Offered), "message")), r)
	addStages(d.Section("Where the time went"), r)
	addLatencies(d.Section("Latency and age"), r, charts)
	addRates(d.Section("Rates and signals"), r, charts)
	d.Section("Errors of the handlers").Add(errorsTable(r.Errors))
	addService(d.Section("The service"), r)
	d.Section("Message traces").Add(tracesTable(r.Traces))
	addFindings(d.Section("Findings"), r)
	addEnvironment(d.Section("Environment"), r)

	settings := settingsOf(r).table("setting", "value")
	settings.Hint = "The paths are those of --set path=value. Durations are in seconds."
	addAppendix(d, "Effective profile", settings)
	return d
}

// ToneOf returns the colour of a verdict.
func ToneOf(v result.Verdict) document.Tone {
	switch v {
	case result.Pass:
		return document.Good
	case result.Fail:
		return document.Bad
	default:
		return document.Warn
	}
}

func nameOf(r *result.Result) string {
	return document.Clip(cmp.Or(r.Run.Name, "unknown"), maxHeadlinePart)
}

// parentCommand returns the command that made the run among others and judges it by its own objectives, or "".
func parentCommand(r *result.Result) string {
	if command := r.Run.Labels["command"]; slices.Contains([]string{"search", "sweep", "plan", "gate", "compare", "drill"}, command) {
		return command
	}
	return ""
}

// Headline states the first problem of a run or else its account, and then what limits the verdict.
func Headline(r *result.Result) string {
	text := describe.AccountSentence(r)
	switch problems := describe.Problems(r); {
	case len(problems) > 0:
		text = problems[0].What
		if counts, _ := describe.CountSentence(r); r.Verdict != result.Fail && r.CountsValid() {
			text += "; " + counts
		}
	case r.ConsumersFellBehind() && len(r.Thresholds) == 0:
		text += "; no threshold is set"
	}

	text += describe.ProducerBehindSuffix(r)
	if (r.Verdict == result.Pass || r.Verdict == result.Interrupted) && r.Messages.Parked > 0 {
		text += "; " + describe.ParkedSentence(r)
	}
	text += describe.MissingEvidenceSuffix(r)
	if hasNoisyTimings(r) {
		text += "; timings are noisy"
	}

	unchecked := r.Checks.Unchecked()
	for i, name := range unchecked {
		unchecked[i] = profile.ShortThreshold(name)
	}
	if tail := result.NotChecked(unchecked); len(tail) <= maxHeadlinePart {
		return text + tail
	}
	return text + "; " + format.Count(len(unchecked)) + " checks were not made"
}

// Notes returns the notes that a screen has of a run, for the live page.
func Notes(r *result.Result) (notes []document.Note) {
	var opening document.Section
	addOpening(&opening, &Run{Result: r})
	for _, block := range opening.Blocks {
		if note, isNote := block.(document.Note); isNote && note.Importance > document.Detail {
			notes = append(notes, note)
		}
	}
	return notes
}
