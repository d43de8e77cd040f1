package diagnosis

import (
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
)

// brokerRefusals counts the logins and requests of the service that the broker refused.
type brokerRefusals struct {
	count   int64
	first   wiretap.Event
	several bool // the broker gave several reasons
	last    time.Time
}

func (r *brokerRefusals) add(e *wiretap.Event) {
	if r.count == 0 {
		r.first = *e
	}
	r.count, r.several, r.last = r.count+1, r.several || e.Text != r.first.Text, e.At
}

// diagnoses returns the finding about the refusals, if any. Refusals that ended with the faults may
// be their effect: a node that restarts has no queues yet, and a lost connection still holds its
// exclusive ones.
func (r *brokerRefusals) diagnoses(a *Audit) []result.Finding {
	if r.count == 0 || a.Disruptions > 0 && !r.last.After(a.HealedAt) {
		return nil
	}
	times := "once"
	if r.count > 1 {
		times = number(r.count) + " times"
	}
	what := "the broker refused the service " + times + when(r.several, ", at first with")
	return []result.Finding{{Severity: result.Warning, Code: result.CodeBrokerRefused, What: what, Why: r.first.Text, Fix: r.remedy()}}
}

func (r *brokerRefusals) remedy() string {
	switch r.first.Code {
	case frame.NotFound:
		return "if something other than the service declares it in production, add it to setup.definitions"
	case frame.AccessRefused, frame.NotAllowed:
		return "check the request, and that the service takes its login and virtual host from {{amqp}}"
	default:
		return "correct the request, or what it conflicts with in setup.definitions or in another instance"
	}
}
