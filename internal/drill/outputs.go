package drill

import (
	"spillway/internal/broker/admin"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// outputsOf returns what a drill knows about the topics to which the service writes its output. steady-load records
// which topics fill up. Later drills treat those topics as output, but only if every message of steady-load took
// effect: otherwise a topic may have filled up with failed messages.
func (s *Suite) outputsOf(d *ServiceDrill) admin.Outputs {
	if d.Name == trial.SteadyLoad {
		s.fills = admin.Fills{}
		return admin.Outputs{Learnt: s.fills}
	}
	steady := s.results[trial.SteadyLoad]
	if steady == nil {
		return admin.Outputs{}
	}
	m := &steady.Messages
	if m.Applied < m.Offered || result.OrZero(m.WithoutEffect) > 0 {
		return admin.Outputs{}
	}
	return admin.Outputs{Steady: s.fills.Filled(m.Offered)}
}
