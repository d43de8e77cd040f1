package plandoc

import (
	"cmp"
	"fmt"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/result"
)

// Question describes the requested load and outage.
func Question(p *plan.Plan) string {
	asked := &p.Asked
	question := loadText(p)

	campaigns := asked.Campaigns
	if len(campaigns) > format.MaxQueuesNamed {
		total := plan.Campaign{Class: format.Count(len(campaigns)) + " classes"}
		for _, c := range campaigns {
			total.Messages += c.Messages
		}
		campaigns = []plan.Campaign{total}
	}
	for _, c := range campaigns {
		question += ", " + format.Count(c.Messages) + " of " + c.Class + " waiting"
	}

	if asked.OutageSeconds > 0 {
		question += ", with a " + cmp.Or(asked.OutageOf, model.OfDatabase) + " outage of " + format.RoundDuration(asked.OutageSeconds)
	}
	question = result.Joined(", with ", question, asked.WorkerFault)
	if asked.Spare > 0 {
		_, noun := p.TotalWorkers()
		question += ", with " + result.Plural(asked.Spare, noun) + " lost"
	}
	if asked.Slower != 0 {
		question += ", with " + result.Joined(" of ", "the handler times", asked.SlowerClass) + " multiplied by " + format.Exact(asked.Slower)
	}
	for _, set := range asked.Conditions {
		question += ", with " + set
	}
	if queues := len(p.QueueNames()); queues > format.MaxQueuesNamed {
		question += ", in " + result.Plural(queues, "queue")
	}
	return "for " + question
}

func loadText(p *plan.Plan) string {
	asked := &p.Asked
	rate := format.Rate(asked.RatePerSecond)
	if asked.SizeBytes > 0 {
		rate += " of " + format.Count(asked.SizeBytes) + " bytes"
	}
	if asked.ConstantPeakSeconds > 0 {
		rate = "a peak of " + rate + ", planned as a constant rate"
	}

	switch {
	case p.IsForFleet(), p.HasVaryingTraffic():
		return p.SimulatedScenario().Traffic
	case asked.Backlog > 0 && asked.RatePerSecond == 0:
		return fmt.Sprintf("a backlog of %s messages, and no new ones", format.Count(asked.Backlog))
	case asked.Backlog > 0:
		return fmt.Sprintf("a backlog of %s messages, while %s arrive", format.Count(asked.Backlog), format.Rate(asked.RatePerSecond))
	case asked.Arrivals == "constant":
		return rate + ", evenly spaced"
	default:
		return rate + ", arriving at random"
	}
}
