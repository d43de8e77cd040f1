package terminal

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/report/table"
	"spillway/internal/result"
)

// Summary writes all of a result for a terminal: the verdict, the findings, what happened to the
// messages, and every measurement. RunScreen is the short form.
func Summary(w io.Writer, r *result.Result) error {
	s := &summary{r: r}
	s.writeVerdict()
	s.writeFindings()
	s.writeUnchecked()
	s.writeThresholds()
	s.writeMeasures()
	s.writeBottleneck()
	s.writeClasses()
	s.writeQueues()
	s.writeAccount()
	s.writeBacklog()
	s.writeRates()
	s.writeLatencies()
	s.writeStages()
	s.writeUtilization()
	s.writeResources()
	s.writeAges()
	s.writeStorm()
	s.writeFaults()
	s.writeSignals()
	s.writeTraces()
	s.writeFiles()
	_, err := io.WriteString(w, s.text.String())
	return err
}

// summary builds the text of Summary.
type summary struct {
	r    *result.Result
	text strings.Builder
}

// printf appends text. Untrusted arguments (names, labels, errors) must go through Plain.
func (s *summary) printf(format string, args ...any) { fmt.Fprintf(&s.text, format, args...) }

func (s *summary) section(title string) { s.printf("\n%s\n", title) }

func (s *summary) writeVerdict() {
	r := s.r
	s.printf("%s  %s: %s\n", r.Verdict.Word(), result.Plain(cmp.Or(r.Run.Name, "unknown")), r.Sentence())
	if advice := r.NoiseFix(); advice != "" {
		s.printf("      why: %s\n      what to do: %s\n", result.Plain(r.Noise()), advice)
	}
	s.printf("      run %s, %s, seed %d, spillway %s\n", result.Plain(cmp.Or(r.Run.ID, "unknown")),
		result.DurationText(r.Run.FinishedAt.Sub(r.Run.StartedAt).Truncate(100*time.Millisecond).Seconds()),
		r.Run.Seed, result.Plain(cmp.Or(r.Run.Version, "unknown")))
	e := &r.Environment
	where := ""
	if others := r.Run.OtherInstances(); others != "" {
		where = ", with " + others
	} else if e.Colocated {
		where = ", all on one machine"
	}
	database := ", PostgreSQL " + result.Plain(cmp.Or(e.Postgres.Version, "unknown"))
	if e.Postgres.Version == "" && r.Service != nil { // a service need not have one
		database = ""
	}
	s.printf("      %s %s%s, %d CPUs%s\n",
		result.Plain(cmp.Or(e.Broker.Product, "broker")), result.Plain(cmp.Or(e.Broker.Version, "unknown")), database, e.Host.CPUs, where)
	if len(r.Run.Labels) > 0 {
		s.printf("      %s\n", labelsText(r.Run.Labels))
	}
}

func labelsText(values map[string]string) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		out = append(out, result.Plain(name)+"="+result.Plain(values[name]))
	}
	return strings.Join(out, " ")
}

func (s *summary) writeFindings() {
	if len(s.r.Findings) == 0 {
		return
	}
	s.section("Findings")
	rank := []result.Severity{result.Error, result.Warning, result.Info}
	sorted := slices.Clone(s.r.Findings)
	slices.SortStableFunc(sorted, func(a, b result.Finding) int { return slices.Index(rank, a.Severity) - slices.Index(rank, b.Severity) })
	for _, f := range sorted {
		s.printf("  %-8s %s (%s)\n", result.Plain(string(f.Severity)), result.Plain(f.Message()), result.Plain(f.Code))
	}
}

// writeUnchecked explains the checks that could not be made. The thresholds have their own section.
func (s *summary) writeUnchecked() {
	title := "\nNot checked\n"
	for _, c := range s.r.Checks.With(result.CheckUnknown) {
		if c.Evidence != result.NotMeasured {
			s.printf("%s  %-11s %s\n", title, result.Plain(result.CheckWords(c.Name)), result.Plain(c.Evidence))
			title = ""
		}
	}
}

func (s *summary) writeThresholds() {
	if len(s.r.Thresholds) == 0 {
		return
	}
	s.section("Thresholds")
	for _, t := range s.r.Thresholds {
		observed := result.NotMeasured
		if text := t.Text(); text != "" {
			observed = "observed " + result.Plain(text)
		}
		s.printf("  %-8s %s, %s\n", t.Status(), result.Plain(t.Expression), observed)
	}
}

func (s *summary) writeMeasures() {
	s.section("Measures")
	for _, m := range result.Measures() {
		text := m.Text(s.r)
		if text != result.NotMeasured {
			text += " (" + m.Statistic + ")" + m.InProduction(s.r)
		}
		s.printf("  %-20s%s\n", m.Name, text)
	}
	for _, note := range [][2]string{
		{"Time scale ", s.r.TimeScaleText()}, {"Parked: ", s.r.ParkedText()}, {"Backpressure: ", s.r.BackpressureText()}, {"Outbox: ", s.r.OutboxText()},
		{"Memory limit: ", s.r.MemoryLimitText()}, {"Subscribers: ", s.r.Subscribers.Text()}, {"Size: ", s.r.SizeText()},
	} {
		if note[1] != "" {
			s.printf("  %s\n", strings.Join(Wrap(note[0]+result.Plain(note[1]), screenColumns-2, 0), "\n  "))
		}
	}
}

func (s *summary) writeBottleneck() {
	if s.r.Bottleneck != nil {
		s.section(strings.Join(Wrap(result.Plain(s.r.BottleneckToMend().String()), screenColumns, 0), "\n  "))
	}
	if change := s.r.SimulatedChange(); change != nil {
		s.printf("  %s\n", result.Plain(table.SetFlags(change.Set)))
	}
}

// writeFiles lists the run's files, and its directories without their contents.
func (s *summary) writeFiles() {
	if s.r.Dir == "" {
		return
	}
	s.section("Files")
	s.printf("  %s\n", result.Plain(s.r.Dir))
	var names []string
	for _, name := range s.r.Files {
		names = append(names, strings.SplitAfter(name, "/")[0])
	}
	if len(names) > 0 {
		s.printf("  %s\n", result.Plain(strings.Join(slices.Compact(names), "  ")))
	}
	if path := reportPath(s.r); path != "" {
		s.printf("\nReport: %s\n", result.Plain(path))
	}
}
