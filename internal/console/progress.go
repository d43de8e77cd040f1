package console

import (
	"fmt"
	"strings"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sys/notify"
)

// progressStep is the current step of a command with several runs.
type progressStep struct {
	text        string
	done, total int
	timeLeft    time.Duration // estimate for the whole command when the step started; negative if unknown
	started     time.Time
}

// BeginStep reports that a step begins, such as "run 2 of 9: 400 msg/s". done and total count steps.
// timeLeft is the estimate for the whole command, or negative if unknown. A terminal gets one
// progress bar, a pipe one line for each step. From the first call on, the state and the routine
// log lines of single runs are not shown. It never blocks.
func (p *Panel) BeginStep(step string, done, total int, timeLeft time.Duration) {
	s := &progressStep{text: result.Plain(step), done: done, total: total, timeLeft: timeLeft, started: time.Now()}
	p.step.Store(s)
	if p.status == nil {
		p.Logf("%s", s.pipeText())
		return
	}
	notify.Send(p.stepChanged)
}

// Reporter shows the progress of a series on the panel.
func (p *Panel) Reporter() series.Reporter {
	return series.Reporter{Progress: p.BeginStep, Log: p.Logf}
}

// admit reports whether to show a run's log line. In a series, it remembers each notice, and admits it only once.
func (p *Panel) admit(kind lifecycle.LineKind, line string) bool {
	switch {
	case p.step.Load() == nil:
		return true
	case kind == lifecycle.Notice:
		_, wasShown := p.shown.LoadOrStore(line, true)
		return !wasShown
	case kind == lifecycle.FaultChange:
		return p.showFaults
	case kind == lifecycle.DrainTimeout:
		return !p.expectsBacklog.Load()
	}
	return false
}

// pipeText formats the step for a pipe.
func (s *progressStep) pipeText() string {
	if s.timeLeft < 0 {
		return s.text
	}
	return fmt.Sprintf("%s (about %s left in total)", s.text, s.timeLeft.Round(time.Second))
}

// Sizes of the progress bar, in columns.
const (
	maxStepBar = 24
	minStepBar = 8 // a narrower terminal gets the percentage alone
)

// barText formats the step for a terminal. The text comes last, since the line is truncated to the
// terminal's width.
func (s *progressStep) barText(now time.Time, columns int) string {
	elapsed := now.Sub(s.started)
	share := s.fractionDone(elapsed)
	text := fmt.Sprintf("%2d%%", int(100*share))
	if size := min(maxStepBar, columns/5); size >= minStepBar {
		filled := int(float64(size) * share)
		text = "[" + strings.Repeat("=", filled) + strings.Repeat(" ", size-filled) + "] " + text
	}
	if left := (s.timeLeft - elapsed).Round(time.Second); left > 0 {
		text += "  " + left.String() + " left"
	}
	return text + "  " + s.text
}

// fractionDone returns the part of the work that is done, from 0 to 0.99. It grows with time during a
// step, but not beyond the step's end.
func (s *progressStep) fractionDone(elapsed time.Duration) float64 {
	if s.total <= 0 {
		return 0
	}
	done := float64(s.done)
	if s.timeLeft > 0 && s.done < s.total {
		done += min(1, float64(s.total-s.done)*elapsed.Seconds()/s.timeLeft.Seconds())
	}
	return max(0, min(0.99, done/float64(s.total)))
}
