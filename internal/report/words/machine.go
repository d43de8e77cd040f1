package words

import (
	"spillway/internal/analysis/compare"
	"spillway/internal/report/document"
)

// NoteMachine says whether the machine was busy. If that has left the answer open, no screen cuts it, and the remedy follows.
func NoteMachine(s *document.Section, machine compare.Busy, isOpen bool) {
	switch {
	case machine.Noisy == 0:
	case isOpen:
		s.Note(document.Essential, "Machine", "timings are "+machine.Text())
		s.Note(document.Important, "Fix", machine.Remedy())
	default:
		s.Note(document.Important, "Machine", "timings are "+machine.Text())
	}
}
