package report

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// sweepOpening returns what a decision needs: the outcome, how sure it is, and what to change.
func sweepOpening(r *sweep.Report) opening {
	a := r.Answer()
	o := opening{Command: "sweep", Verdict: a.Verdict(), Class: verdictClass(a.Verdict()), Headline: inWords(a.Conclusion()), Question: a.Question()}
	if len(r.Loads) > 1 { // otherwise the question has it
		o.Lead.add("Load", variantsText(r.Loads))
	}
	if !slices.Equal(r.Faults, []string{"none"}) {
		o.Lead.add("Fault", variantsText(r.Faults))
	}

	best, ok := a.Best()
	if !ok {
		return o
	}
	o.Lead.add("Confidence", a.ConfidenceText())
	o.Lead.add("Gives up", format.Clauses(a.TradeOffs()...))
	o.setTiles(sweepTiles(r, best))

	var changes [][]string
	var sets []string
	for _, s := range a.Settings() {
		sets = append(sets, s.Key+"="+s.To)
		reason := ""
		if slices.Contains(r.Given, s) {
			reason = plan.GivenReason
		}
		if s.Differs() {
			changes = append(changes, []string{s.Key, s.From, s.To, reason})
		}
	}

	title := "What to change"
	if !r.IsRecommended(best) {
		title = "The leading setting, which is not confirmed"
	}
	o.setChanges(title, changes, table.SetFlags(sets))
	return o
}

// variantsText lists the first few variants of a load or a fault.
func variantsText(texts []string) string {
	const maxTexts = 4
	if len(texts) > maxTexts {
		texts = append(texts[:maxTexts:maxTexts], "others, as in the table of all cells")
	}
	return strings.Join(texts, "; or ")
}

func sweepTiles(r *sweep.Report, best int) (tiles []tile) {
	current, hasCurrent := r.Answer().CurrentCell()
	for _, f := range r.Figures() {
		t := tile{Name: f.Title, Value: cmp.Or(f.Text(best), result.NotMeasured), Before: result.NotMeasured}
		if hasCurrent {
			t.Before = cmp.Or(f.Text(current), result.NotMeasured)
		}

		if limit, err := profile.ParseThreshold(f.Limit); err == nil && f.Medians[best] != nil {
			t.Limit = limitText(limit)
			t.Status = result.Judge(limit, result.Exactly(f.Medians[best])).Status()
		}
		tiles = append(tiles, t)
	}
	return tiles
}
