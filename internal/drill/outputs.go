package drill

import (
	"spillway/internal/broker/admin"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// outputsOf returns what a drill learns or knows about the topics that hold the service's output.
// Later drills take the topics that steady-load has filled for output only if all its messages took
// effect. Otherwise such a topic may hold the messages that failed.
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
