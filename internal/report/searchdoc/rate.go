package searchdoc

import (
	"fmt"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// Rate returns the document of a search for the highest sustained rate.
func Rate(r *search.RateReport, folder document.Folder) *document.Document {
	d := newDocument(&r.Summary, r.Conditions, r.Sustained > 0, r.Missed != nil && !r.OwnLimit)
	opening := d.Section("")
	if len(r.Rates) == 0 {
		words.NoteMachine(opening, r.Machine, r.TooBusy)
		return d
	}

	l := limitOfRates(r)
	opening.Add(ratesTable(r, l))
	noteStop(opening, r.Stopped, format.Rate)
	if !r.TooBusy || !r.OwnLimit { // otherwise the note on the machine says it
		l.noteFailure(opening, document.Important)
	}
	opening.Note(document.Essential, "Not judged", r.NotJudged...)
	opening.Note(document.Important, "Confidence", l.confidenceText())
	noteCause(opening, r)
	if knee := kneeOf(r); knee != nil {
		opening.Note(document.Useful, "Knee", fmt.Sprintf("above %s, the p99 is more than twice that at %s", format.Rate(*knee), format.Rate(r.Rates[0].Rate)))
	}
	noteScope(opening, &r.Scope, r.Conditions)

	d.Section("Latency and throughput over the offered rate").Add(ratePlots(r)...)
	d.Section("Predicted effect of the advice").Add(words.Prediction(r.Advice))
	d.Section("Runs").Add(rateRunsTable(r.Rates, folder))
	return d
}

func limitOfRates(r *search.RateReport) *limit {
	l := &limit{Goal: search.Rate{}, low: r.Sustained, high: r.Missed, doubts: r.Doubts, reasons: map[float64]string{}}
	for _, p := range r.Probes {
		l.addRun(p.Rate, p.Holds, p.Because)
	}
	return l
}

// writeRateReasons sets the key "because" of each run, and of each failed rate.
func writeRateReasons(r *search.RateReport) {
	for i, p := range r.Probes {
		r.Probes[i].Because = FailureText(p.Failure)
	}

	l := limitOfRates(r)
	for i, p := range r.Rates {
		if !p.Holds {
			r.Rates[i].Because = l.failureReason(p.Rate)
		}
	}
}

func rateHeadline(r *search.RateReport) string {
	const start = "Maximum sustained rate: "
	low := format.Rate(r.Sustained)
	high := words.OrDash(r.Missed, format.Rate)

	switch {
	case len(r.Probes) == 0:
		return noResultHeadline(r.Stopped, format.Rate)
	case r.Sustained == 0 && r.OwnLimit:
		return start + "unknown (spillway cannot offer " + high + " on this machine; give it more CPUs, or a machine of its own)"
	case r.Sustained == 0:
		return "No tested rate was sustained (the lowest was " + high + ")"
	case r.Missed == nil && r.AtMaxRate:
		return start + "at least " + low + " (--max-rate allows no more)"
	case r.Missed == nil:
		return start + "at least " + low + " (no tested rate failed)"
	case r.OwnLimit:
		return start + "at least " + low + " (spillway cannot offer " + high + " on this machine; the system's limit is unknown)"
	default:
		return start + low + " (" + high + " failed)"
	}
}

// noteCause says why no rate will do, or else names the bottleneck.
func noteCause(s *document.Section, r *search.RateReport) {
	if n := r.NoRate; n != nil {
		which := "no rate"
		if n.OnlyLower {
			which = "no lower rate"
		}
		s.Note(document.Essential, labelLimit, fmt.Sprintf("%s will do for %s: it is still %s at %s, without a backlog. %s.",
			which, profile.WithShortNames(n.Objective), n.Observed, format.Rate(n.Rate), n.Cause))
		return
	}

	b := r.Bottleneck
	explainsLimit := b.Identified() || (b != nil && (b.Label() == result.BottleneckUnclear || r.Sustained == 0))
	importance := document.Detail
	if explainsLimit {
		importance = document.Important
	}
	noteBottleneck(s, b, words.OrDash(r.BottleneckRate, format.Rate), importance)
}

// kneeOf returns nil unless latency rose at a rate that was still sustained.
func kneeOf(r *search.RateReport) *float64 {
	if r.Knee != nil && *r.Knee < r.Sustained {
		return r.Knee
	}
	return nil
}

// ratesTable keeps the rates up to the lowest failed one on every screen.
func ratesTable(r *search.RateReport, l *limit) document.Table {
	t := document.Table{
		Importance: document.Useful,
		Head:       []string{"offered/s", "outcome", "throughput/s", "latency p50", "p95", "p99"},
		Optional:   []int{4, 2, 3},
		Hint:       "Each value is the median of the runs at that rate. A backlog that grows too slowly to measure fails no rate, so a sustained one may be a little above the throughput.",
	}

	var figures []search.Figures
	for i, p := range r.Rates {
		row := document.Cells(result.NumberText(p.Rate), "", words.OrDash(p.Goodput, result.NumberText),
			percentileText(p.Figures, "p50"), percentileText(p.Figures, "p95"), percentileText(p.Figures, "p99"))
		row[1] = outcomeCell(p.Holds, "sustained")
		if passed, failed := l.Votes(p.Rate); passed > 0 && failed > 0 { // the medians may then look sound
			row[1].Text = fmt.Sprintf("failed %d of %d", failed, passed+failed)
		} else if p.OwnLimit {
			row[1] = document.Cell{Text: "spillway's limit", Tone: document.Warn}
		}

		t.Rows = append(t.Rows, row)
		figures = append(figures, p.Figures)
		if r.Missed == nil || p.Rate <= *r.Missed {
			t.KeptRows = i + 1
		}
	}

	addClassColumns(&t, figures)
	return t
}

func rateRunsTable(rates []search.RatePoint, folder document.Folder) document.Table {
	t := document.Table{
		Head: []string{"offered/s", "bottleneck", "runs", "why it failed"},
		Hint: "The search judges its runs itself. If a run at a failed rate says PASS, that is only about the delivery guarantees.",
	}
	for _, p := range rates {
		t.Rows = append(t.Rows, append(document.Cells(result.NumberText(p.Rate), words.Bottleneck(p.Bottleneck)), folder.Runs(p.Dirs...), document.Prose(p.Because)))
	}
	return t.WithoutEmptyColumns()
}

func ratePlots(r *search.RateReport) []document.Block {
	line := func(name string, colour document.Colour, value func(p *search.RatePoint) *float64) document.Line {
		l := document.Line{Name: name, Colour: colour}
		for _, p := range r.Rates {
			l.Points = append(l.Points, document.Point{X: p.Rate, Y: value(&p), IsHollow: !p.Holds})
		}
		return l
	}

	base := document.Plot{X: rateAxis, ShadedFrom: r.Missed}
	if knee := kneeOf(r); knee != nil {
		base.Marks = append(base.Marks, document.Mark{X: *knee, Text: "knee: " + result.NumberText(*knee)})
	}
	if r.Sustained > 0 {
		base.Marks = append(base.Marks, document.Mark{X: r.Sustained, Text: "sustained: " + result.NumberText(r.Sustained)})
	}

	latency := base
	latency.Title = "Latency of the handled messages (hollow dots failed)"
	latency.Y = document.Axis{Title: "latency (log scale)", Format: result.DurationText, IsLog: true}
	latency.Lines = []document.Line{
		line("p50", document.Teal, func(p *search.RatePoint) *float64 { return p.P50 }),
		line("p95", document.Blue, func(p *search.RatePoint) *float64 { return p.P95 }),
		line("p99", document.Purple, func(p *search.RatePoint) *float64 { return p.P99 }),
	}

	offered := line("offered", document.Grey, func(p *search.RatePoint) *float64 { return new(p.Rate) })
	offered.IsDashed = true
	throughput := base
	throughput.Title = "Throughput"
	throughput.Y = document.Axis{Title: "handled (msg/s)", Format: result.NumberText}
	throughput.Lines = []document.Line{offered, line("throughput", document.Teal, func(p *search.RatePoint) *float64 { return p.Goodput })}
	return []document.Block{latency, throughput}
}
