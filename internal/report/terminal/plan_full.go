package terminal

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// Plan writes a plan as text: the verdict and the confidence, followed by settings, predictions,
// limits and the runs it is based on.
func Plan(w io.Writer, p *plan.Plan) error {
	writer := &planWriter{}
	writer.writeVerdict(p)
	writer.writeVerification(p.Verification)
	writer.writeSettings(p)
	writer.writeInstances(p)
	writer.writeDrainTable(p)
	writer.writePredictions(p)
	writer.writeDemand(p)
	writer.writeLimits(p)
	writer.writeDay(p)
	writer.writeBasis(p)
	_, err := io.WriteString(w, writer.String())
	return err
}

type planWriter struct{ strings.Builder }

// line writes a line. Its arguments are escaped, since a saved plan is untrusted.
func (w *planWriter) line(format string, args ...any) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = result.Plain(text)
		}
	}
	fmt.Fprintf(w, format+"\n", args...)
}

// writeTable writes rows with the first column aligned left and the others right.
func (w *planWriter) writeTable(rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	w.line("")
	for n, row := range rows {
		text := fmt.Sprintf("  %-*s", widths[0], row[0])
		if n == 0 {
			text = text[2:] + "  "
		}
		for i, cell := range row[1:] {
			text += fmt.Sprintf("%*s", widths[i+1]+3, cell)
		}
		w.line("%s", strings.TrimRight(text, " "))
	}
}

func (w *planWriter) writeVerdict(p *plan.Plan) {
	w.line("%s  %s", p.Verdict(), p.Headline())
	w.line("  %s", p.Question())
	for _, miss := range p.OtherMisses() {
		w.line("  because %s", miss)
	}
	for _, o := range p.Objectives {
		status, text := objectiveText(p, o)
		w.line("  %-7s %s", status, text)
	}
	for _, implied := range p.ImpliedObjectives() {
		if implied.OK {
			w.line("  implied %s", implied.Text)
		} else {
			w.line("  missed  %s (implied)", implied.Text)
		}
	}
	if p.Offer != nil {
		w.line("Offer: %s.", table.OptionText(p.Offer))
	}
	if onlyKeepsUp(p) {
		w.line("  Add a latency objective with --slo.")
	}
	if outage := outageText(p); outage != "" {
		w.line("In the outage, %s.", outage)
	}
	w.line("Confidence: %s", p.Certainty.Level)
	for _, reason := range p.Certainty.Reasons {
		w.line("  - %s", format.Names(reason))
	}
	if p.IsUntried() {
		w.line("Not verified: these settings have not been run.")
	}
}

func verificationWord(v *plan.Verification) string {
	if v.Met {
		return "Verified"
	}
	return "Refuted"
}

func (w *planWriter) writeVerification(v *plan.Verification) {
	if v == nil {
		return
	}
	w.line("%s by a run: %s.", verificationWord(v), v.Run)
	rows := [][]string{{"Verification", "predicted", "measured", "error"}}
	for _, row := range v.Rows {
		rows = append(rows, row.Cells())
	}
	w.writeTable(rows)
	w.line("  %s", v.Bottleneck)
}

func (w *planWriter) writeSettings(p *plan.Plan) {
	if len(p.Settings) == 0 && len(p.Notes) == 0 {
		return
	}
	w.line("\nSettings")
	for _, s := range p.AllSettings() {
		name := s.Value
		if s.Path != "" {
			name = "--set " + profile.ShellWord(s.Key()+"="+s.Value)
		}
		w.line("  %-33s  %s", name, s.Reason)
	}
	if p.Connections != nil {
		w.line("  database connections: %s", p.ConnectionsText())
	}
	if text := table.PrefetchText(p.Fleet); text != "" {
		w.line("  prefetch: %s", text)
	}
	if text := table.ScalerText(p.Fleet); text != "" {
		w.line("  autoscaler: %s", text)
	}
	if p.Alternative != nil {
		w.line("  or %s", table.OptionText(p.Alternative))
	}
	for _, note := range p.Notes {
		w.line("  %s", note)
	}
}

func (w *planWriter) writeInstances(p *plan.Plan) {
	if len(p.Instances) == 0 {
		return
	}
	rows := [][]string{{"Instances", "measured msg/s", ""}}
	for _, row := range p.Instances {
		rows = append(rows, table.InstanceCells(row, format.Count[int]))
	}
	w.writeTable(rows)
}

func (w *planWriter) writeDrainTable(p *plan.Plan) {
	if len(p.Drain) > 0 {
		w.writeTable(drainTable(p))
	}
}

func drainTable(p *plan.Plan) [][]string {
	rows := [][]string{{"Workers", "drain time", "msg/s", "limited by", ""}}
	if len(p.Instances) > 0 {
		rows[0] = []string{"Instances", "drain time", "msg/s", "", ""}
	}
	for _, row := range p.Drain {
		note := "untested rate"
		if row.Measured {
			note = ""
		}
		rows = append(rows, append(table.DrainCells(row, format.Count[int]), row.LimitedBy, note))
	}
	return rows
}

// objectiveText returns whether an objective is met, missed or open, and the objective with its
// predicted value.
func objectiveText(p *plan.Plan, o result.ThresholdOutcome) (status, text string) {
	status = table.ObjectiveStatus(p, o)
	observed := "no value"
	switch {
	case o.Observed == nil && len(p.Instances) > 0:
		return status, o.Expression
	case o.Text() != "":
		observed = o.Text()
	case strings.HasPrefix(o.Expression, "retry_storm."):
		observed = "no retry storm"
	}
	return status, o.Expression + ", expected " + observed
}

func (w *planWriter) writePredictions(p *plan.Plan) {
	for _, rows := range [][][]string{table.Fleet(p), table.Retries(p), table.Expected(p)} {
		if rows != nil {
			w.writeTable(rows)
		}
	}
	for _, text := range table.HeadroomTexts(p) {
		w.line("  %s", text)
	}
	for _, d := range p.Differences {
		w.line("  two estimates disagree: %s", d)
	}
}

func (w *planWriter) writeDemand(p *plan.Plan) {
	if rows := table.Demand(p); rows != nil {
		w.writeTable(rows)
	}
	for _, text := range table.DiskTexts(p) {
		w.line("  %s", text)
	}
	if p.Fleet != nil && len(p.Fleet.Assumptions) > 0 {
		w.line("\nAssumptions")
		for _, text := range p.Fleet.Assumptions {
			w.line("  %s", text)
		}
	}
}

func (w *planWriter) writeLimits(p *plan.Plan) {
	if len(p.Limits) == 0 {
		return
	}
	w.line("\nWhat breaks first")
	for _, l := range p.Limits {
		w.line("  above %15s  %s", format.Rate(l.RatePerSecond), l.What)
	}
	for _, alarm := range table.Alarms(p.Alarms) {
		w.line("  %s", alarm)
	}
	for _, v := range p.Variants {
		drained := ""
		// At a utilization of 1 or more, the backlog drained only after the load had ended.
		if s := v.Figures.DrainSeconds; s != nil && v.Figures.Utilisation != nil && *v.Figures.Utilisation < 1 {
			drained = " (drain time " + result.DurationText(*s) + ")"
		}
		w.line("  %s: %s%s", v.Name, v.Outcome, drained)
	}
}

func (w *planWriter) writeDay(p *plan.Plan) {
	if len(p.Day) == 0 {
		return
	}
	w.line("\n%-10s%14s%14s%10s%18s", "From", "msg/s", "utilization", "workers", "oldest message")
	for _, h := range p.Day {
		c := table.DayCells(h, format.Percent)
		w.line("  %s   %14s%14s%10s%18s", c[0], c[1], c[2], c[3], c[4])
	}
}

func (w *planWriter) writeBasis(p *plan.Plan) {
	c := &p.Certainty
	w.line("\nBased on")
	w.line("  %s", c.Hardware)
	w.line("  runs %s", format.TruncatedList(c.Calibration))
	for _, b := range c.Bottlenecks {
		w.line("  %s", b)
	}
	for _, excluded := range c.Excluded {
		w.line("  excluded: %s", excluded)
	}
}
