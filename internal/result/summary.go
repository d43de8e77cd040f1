package result

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
)

// Summary writes a result as text that a person understands without the manual: the verdict first, then what came of
// the messages, then the measures, where the files are, and a footer with what matters most. It returns the error of w.
func Summary(w io.Writer, r *Result) error {
	s := &summary{r: r}
	s.verdict()
	s.findings()
	s.thresholds()
	s.account()
	s.backlog()
	s.rates()
	s.latencies()
	s.stages()
	s.utilization()
	s.ages()
	s.storm()
	s.faults()
	s.signals()
	s.traces()
	s.files()
	s.footer()
	_, err := io.WriteString(w, s.text.String())
	return err
}

// summary gathers the text.
type summary struct {
	r    *Result
	text strings.Builder
}

// printf adds text. Texts from outside (names, labels, errors) come in as arguments and must go through plain.
func (s *summary) printf(format string, args ...any) { fmt.Fprintf(&s.text, format, args...) }

// Plain makes a text from outside safe for a terminal and keeps it on one line.
func Plain(text string) string { return profile.Printable(text) }

// section starts a part of the summary.
func (s *summary) section(title string) { s.printf("\n%s\n", title) }

func (s *summary) verdict() {
	r := s.r
	s.printf("%s  %s: %s\n", r.Verdict.Word(), Plain(cmp.Or(r.Run.Name, "unknown")), r.Sentence())
	if advice := r.Advice(); advice != "" {
		s.printf("      what to do: %s\n", advice)
	}
	s.printf("      run %s, %s, seed %d, spillway %s\n", Plain(cmp.Or(r.Run.ID, "unknown")),
		SpanText(r.Run.FinishedAt.Sub(r.Run.StartedAt).Truncate(100*time.Millisecond).Seconds()), r.Run.Seed, Plain(cmp.Or(r.Run.Version, "unknown")))
	e, where := &r.Environment, ""
	if others := r.Run.SharedBy(); others != "" {
		where = ", with " + others
	} else if e.Colocated {
		where = ", all on one machine"
	}
	s.printf("      %s %s, PostgreSQL %s, %d CPUs%s\n", Plain(cmp.Or(e.Broker.Product, "broker")), Plain(cmp.Or(e.Broker.Version, "unknown")),
		Plain(cmp.Or(e.Postgres.Version, "unknown")), e.Host.CPUs, where)
	if len(r.Run.Labels) > 0 {
		s.printf("      %s\n", labels(r.Run.Labels))
	}
}

func labels(of map[string]string) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(of)) {
		out = append(out, Plain(name)+"="+Plain(of[name]))
	}
	return strings.Join(out, " ")
}

// Advice says what to do about a verdict when the findings leave that open; "" when there is nothing to add to them.
func (r *Result) Advice() string {
	if !r.OnlyMachine() {
		return ""
	}
	again := "run it again while the machine does less, or with a lower rate"
	if others := r.Process.OthersShareOfMachine; others != nil && *others >= manyOthers {
		again = fmt.Sprintf("other programs took %.0f %% of this machine's processor time, so end them and run it again", *others*100)
	}
	return again + "; where only the account matters, with --set expect.busy_machine=true"
}

// manyOthers is the share of the processors from which on others are named as the reason: half a processor of two.
const manyOthers = 0.25

func (s *summary) findings() {
	if len(s.r.Findings) == 0 {
		return
	}
	s.section("Findings")
	rank := []Severity{Error, Warning, Info}
	sorted := slices.Clone(s.r.Findings)
	slices.SortStableFunc(sorted, func(a, b Finding) int { return slices.Index(rank, a.Severity) - slices.Index(rank, b.Severity) })
	for _, f := range sorted {
		s.printf("  %-8s %s (%s)\n", Plain(string(f.Severity)), Plain(f.Message), Plain(f.Code))
	}
}

func (s *summary) thresholds() {
	if len(s.r.Thresholds) == 0 {
		return
	}
	s.section("Thresholds")
	for _, t := range s.r.Thresholds {
		word, observed := "missed", "no samples"
		if t.OK {
			word = "met"
		}
		if text := t.Text(); text != "" {
			observed = "observed " + Plain(text)
		}
		s.printf("  %-8s %s, %s\n", word, Plain(t.Expression), observed)
	}
}

func (s *summary) files() {
	if s.r.Dir == "" {
		return
	}
	s.section("Files")
	s.printf("  %s\n", Plain(s.r.Dir))
	if len(s.r.Files) > 0 {
		s.printf("  %s\n", Plain(strings.Join(s.r.Files, "  ")))
	}
}
