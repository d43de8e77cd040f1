package report

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

func searchPage(verdict string, s *search.Summary) *answerPage {
	return &answerPage{opening: opening{Verdict: verdict, Name: s.Name, Headline: s.Headline}, Details: s.Details, Next: s.Next}
}

// ratePage shows latency and goodput (messages processed per second) against the offered rate.
func ratePage(r *search.RateReport, links linker) *answerPage {
	p := searchPage(r.Verdict(), &r.Summary)
	if r.Bottleneck != nil && r.BottleneckRate != nil {
		p.Bottleneck = bottleneckOf(r.Bottleneck)
		p.Bottleneck.Where = " at " + format.Rate(*r.BottleneckRate)
		p.Details = r.Summary.DetailsWithoutBottleneck()
	}
	p.Tiles = rateTiles(r)
	p.addSections(
		section{Title: "Latency and goodput over the offered rate", Plots: ratePlots(r), Text: []string{
			"End-to-end latency (sojourn) is the time from when a message was due until it was processed. " +
				"A hollow dot is a rate that failed, and the shading begins at the lowest of them.",
		}},
		section{Title: "Predicted effect of the advice", Table: predictionTable(r.Advice), IsMain: true},
		section{
			Title:  "Tested rates",
			Table:  rateTable(r.Rates, links),
			Text:   []string{"Each value is the median of the runs at that rate."},
			IsMain: true,
		},
		section{Title: "Notes", List: r.Summary.Notes, IsMain: true},
	)
	return p
}

func rateTiles(r *search.RateReport) []tile {
	var tiles []tile
	add := func(name string, rate *float64) {
		if rate == nil || *rate == 0 {
			return
		}
		t := tile{Name: name, Value: result.NumberText(*rate), Unit: "msg/s"}
		if i := slices.IndexFunc(r.Rates, func(p search.RatePoint) bool { return p.Rate == *rate }); i >= 0 {
			t.Statistic = "p99 " + r.Rates[i].PercentileText("p99", result.NotMeasured)
		}
		tiles = append(tiles, t)
	}
	add("latency knee", search.KneeBelow(r.Knee, r.Sustained))
	add("maximum sustained rate", &r.Sustained)
	add(failedRateLabel(r), r.Missed)
	return tiles
}

func failedRateLabel(r *search.RateReport) string {
	if r.OwnLimit {
		return "spillway's own limit"
	}
	return "lowest failed rate"
}

func ratePlots(r *search.RateReport) []plotView {
	line := func(name, colour string, value func(p *search.RatePoint) *float64) plotLine {
		l := plotLine{name: name, colour: colour}
		for i := range r.Rates {
			p := &r.Rates[i]
			l.points = append(l.points, point{p.Rate, value(p), !p.Holds})
		}
		return l
	}
	base := plot{x: axis{title: "offered rate (msg/s)", format: result.NumberText}, shadedFrom: r.Missed}
	if at := search.KneeBelow(r.Knee, r.Sustained); at != nil {
		base.marks = append(base.marks, mark{*at, "knee: " + result.NumberText(*at)})
	}
	if r.Sustained > 0 {
		base.marks = append(base.marks, mark{r.Sustained, "sustained: " + result.NumberText(r.Sustained)})
	}
	if r.Bottleneck.Identified() && r.BottleneckRate != nil {
		base.marks = append(base.marks, mark{*r.BottleneckRate, "bottleneck: " + r.Bottleneck.Name})
	}
	latency := base
	goodput := base
	latency.title = "End-to-end latency"
	latency.y = axis{title: "latency (log scale)", format: result.DurationText, log: true}
	latency.lines = []plotLine{
		line("p50", "teal", func(p *search.RatePoint) *float64 { return p.P50 }),
		line("p95", "blue", func(p *search.RatePoint) *float64 { return p.P95 }),
		line("p99", "purple", func(p *search.RatePoint) *float64 { return p.P99 }),
	}
	offered := line("offered", "grey", func(p *search.RatePoint) *float64 { return &p.Rate })
	offered.dashed = true
	goodput.title = "Goodput"
	goodput.y = axis{title: "processed (msg/s)", format: result.NumberText}
	goodput.lines = []plotLine{offered, line("goodput", "teal", func(p *search.RatePoint) *float64 { return p.Goodput })}
	return plotViews(latency, goodput)
}

func rateTable(rates []search.RatePoint, links linker) *grid {
	head := append([]string{"offered msg/s", "outcome", "goodput msg/s", "latency p50", "p95", "p99"}, table.ClassHeads(rates)...)
	g := &grid{Head: append(head, "bottleneck", "runs", "reason")}
	for _, p := range rates {
		row := []cell{{Text: result.NumberText(p.Rate)}, outcomeCell(p.Holds, "sustained")}
		if p.OwnLimit {
			row[1] = cell{Text: "not offered", Class: "warn"}
		}
		row = append(row, textCells(table.RateCells(p, result.NotMeasured)...)...)
		row = append(row, textCells(table.ClassCells(rates, p, result.NotMeasured)...)...)
		g.Rows = append(g.Rows, append(row, cell{Text: bottleneckName(p.Bottleneck)}, links.runLinksCell(p.Dirs...), cell{Text: p.Because, Class: "prose"}))
	}
	return g
}

func outcomeCell(passed bool, passedText string) cell {
	if passed {
		return cell{Text: passedText, Class: "good"}
	}
	return cell{Text: "failed", Class: "bad"}
}

func bottleneckName(b *result.Bottleneck) string { return bottleneckOf(b).Name }

// outagePage plots the recovery time against the length of the outage, for each offered rate.
func outagePage(r *search.OutageReport, links linker) *answerPage {
	p := searchPage(r.Verdict(), &r.Summary)
	if len(r.Loads) > 1 {
		p.addSections(section{Title: "Outage over the offered rate", Plots: plotViews(loadsPlot(r.Loads))})
	}
	for _, l := range r.Loads {
		if len(l.Probes) == 0 {
			continue
		}
		l.Probes = l.ShortestFirst()
		if i := slices.IndexFunc(l.Probes, func(p search.OutageProbe) bool { return !p.Holds && p.Bottleneck.Identified() }); i >= 0 && p.Bottleneck == nil {
			p.Bottleneck = bottleneckOf(l.Probes[i].Bottleneck)
			p.Bottleneck.Where = " with an outage of " + result.DurationText(l.Probes[i].Outage) + " at " + format.Rate(l.Rate)
		}
		t := tile{Name: "survived at " + format.Rate(l.Rate), Value: "none", Statistic: "no tested outage failed"}
		if l.Survived > 0 {
			t.Value = result.DurationText(l.Survived)
		}
		if l.Missed != nil {
			t.Statistic = result.DurationText(*l.Missed) + " failed"
		}
		p.Tiles = append(p.Tiles, t)
		p.addSections(section{
			Title:  r.Fault + " at " + format.Rate(l.Rate),
			Plots:  plotViews(recoveryPlot(&l)),
			Table:  outageTable(l.Probes, links),
			IsMain: true,
			Text: []string{
				"Recovery is the time from the end of the outage until the system was back to normal. " +
					"A hollow dot is a run that failed, and a run without a recovery has no dot. " +
					"The shading begins at the shortest outage that failed.",
			},
		})
	}
	p.addSections(section{Title: "Notes", List: r.Summary.Notes, IsMain: true})
	return p
}

func loadsPlot(loads []search.LoadReport) plot {
	survived := plotLine{name: "longest survived", colour: "teal"}
	failed := plotLine{name: "shortest failed", colour: "orange"}
	for _, l := range slices.SortedFunc(slices.Values(loads), func(a, b search.LoadReport) int { return cmp.Compare(a.Rate, b.Rate) }) {
		longest := point{x: l.Rate}
		if l.Survived > 0 {
			longest.y = &l.Survived
		}
		survived.points = append(survived.points, longest)
		failed.points = append(failed.points, point{l.Rate, l.Missed, true})
	}
	return plot{
		title: "Longest survived outage",
		lines: []plotLine{survived, failed},
		x:     axis{title: "offered rate (msg/s)", format: result.NumberText},
		y:     axis{title: "length of the outage (s)", format: result.NumberText},
	}
}

func recoveryPlot(l *search.LoadReport) plot {
	recovery := plotLine{name: "recovery", colour: "teal"}
	for _, probe := range l.Probes {
		recovery.points = append(recovery.points, point{probe.Outage, probe.RecoverySeconds, !probe.Holds})
	}
	p := plot{
		title:      "Recovery",
		lines:      []plotLine{recovery},
		shadedFrom: l.Missed,
		x:          axis{title: "length of the outage (s)", format: result.NumberText},
		y:          axis{title: "recovery (s)", format: result.NumberText},
	}
	if l.Survived > 0 {
		p.marks = []mark{{l.Survived, "survived: " + result.DurationText(l.Survived)}}
	}
	return p
}

func outageTable(probes []search.OutageProbe, links linker) *grid {
	g := &grid{Head: []string{"outage", "outcome", "recovery", "bottleneck", "run", "reason"}}
	for _, p := range probes {
		recovery := table.Or("not seen", p.RecoverySeconds, result.DurationText)
		g.Rows = append(g.Rows, []cell{
			{Text: result.DurationText(p.Outage)}, outcomeCell(p.Holds, "survived"), {Text: recovery},
			{Text: bottleneckName(p.Bottleneck)}, links.runLinksCell(p.Dir), {Text: p.Because, Class: "prose"},
		})
	}
	return g
}

// predictionTable has the predicted figures beside the measured ones. It returns nil without a simulated change.
func predictionTable(a *result.Advice) *grid {
	if a == nil || a.Change == nil {
		return nil
	}

	g := &grid{Head: []string{"change", "figure", "measured", "predicted"}}
	for _, change := range []*result.Change{a.Change, a.Alternative} {
		if change == nil {
			continue
		}
		name := cell{Text: change.Text, Code: table.SetFlags(change.Set)}
		for _, f := range change.Figures {
			measured := table.Or(result.NotMeasured, f.Measured, func(x float64) string { return result.ValueText(f.Path, x) })
			predicted := cell{Text: f.PredictedText()}
			if f.IsWorse {
				predicted = cell{Text: predicted.Text + ", worse", Class: "bad"}
			}
			g.Rows = append(g.Rows, []cell{name, {Text: result.NameOf(f.Path)}, {Text: measured}, predicted})
			name = cell{}
		}
	}
	return g
}
