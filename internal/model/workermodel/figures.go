package workermodel

import (
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// diskBytes returns the disk space for one replica of a backlog: its messages, and each broker's write-ahead log. Those are
// known only for RabbitMQ.
func diskBytes(m *Model, backlog float64) *float64 {
	if m.Profile.Broker != profile.BrokerRabbitMQ {
		return nil
	}
	return result.Number(backlog*float64(m.Scenario.Size+model.MessageOverheadBytes) + float64(m.Stacks)*model.BrokerLogBytes)
}

// FigureRange returns the median figures, and their range if several runs were simulated.
func FigureRange(m *Model, f *Forecast) (median, least, greatest model.Figures) {
	figuresOf := func(r *result.Result) model.Figures {
		if r == nil {
			return model.Figures{}
		}
		other := *f
		other.Result = r
		return simulatedFigures(m, &other)
	}
	return figuresOf(f.Result), figuresOf(f.Min), figuresOf(f.Max)
}

// outageDrain returns the seconds that the workers take to recover from the outage, or nil if they do not. Varying
// traffic has no steady baseline to return to. There, the workers have recovered once the work queue is empty and the
// oldest unfinished message is one that arrived after the outage.
func outageDrain(m *Model, f *Forecast) *float64 {
	if !TrafficVaries(&m.Scenario) {
		return f.Result.RetryStorm.RecoverySeconds
	}

	end := f.OutageEnd()
	for _, step := range f.FirstRun.Steps {
		oldestArrival := step.At - step.Age
		if oldestArrival > end && step.Ready == 0 {
			return result.Seconds(step.At - end)
		}
	}
	return nil
}

// simulatedFigures extracts the plan's predictions from the forecast of one queue, and scales
// counts and rates to all queues.
func simulatedFigures(m *Model, f *Forecast) model.Figures {
	figures := totalFigures(m, f)
	figures.Classes = classFigures(m, f.Result)
	if m.HasCampaign() { // a campaign takes all spare capacity, so the utilisation says nothing
		figures.Utilisation = nil
	}
	return figures
}

func totalFigures(m *Model, f *Forecast) model.Figures {
	r := f.Result
	queues := m.TotalQueues()
	if m.Scenario.Backlog > 0 {
		return backlogFigures(m, drainTime(m, f))
	}

	figures := model.Figures{
		Utilisation:         result.Number(m.UtilisationAt(m.HighestRate() / queues)),
		OldestAgeMaxSeconds: &r.OldestAge.Unsettled.Max,
		Parked:              result.Number(float64(r.Messages.Parked) * queues),
	}

	if m.Profile.WorstFail().Transient+m.Scenario.WorkerFault.Fail.Transient > 0 {
		figures.ParkedPerDay = result.Number(queues * ParkedPerDay(m))
	}

	// Only the hardest part of varying traffic is simulated, so its percentiles would mislead.
	if r.Latency.Sojourn != nil && !TrafficVaries(&m.Scenario) {
		figures.SojournP99Seconds = &r.Latency.Sojourn.P99
	}

	if m.Scenario.Outage == 0 {
		if TrafficVaries(&m.Scenario) {
			addPeakFigures(m, &figures, f)
		}
		return figures
	}

	figures.Parked = result.Number(parkedByOutage(m, f))
	if !m.HasCampaign() { // beside a campaign, the drain time is a figure of its class instead
		figures.DrainSeconds = outageDrain(m, f)
	}

	end := LevelsAt(f.FirstRun, f.OutageEnd())
	backlog := float64(end.Ready+end.Unacked+end.Waiting) * queues
	figures.BacklogMessages = &backlog
	figures.DiskBytes = diskBytes(m, backlog)

	if peak := r.RetryStorm.PeakReturnsPerSecond; peak != nil {
		figures.PeakReturnsPerSecond = result.Number(*peak * queues)
	}
	return figures
}

// addPeakFigures adds the largest backlog of varying traffic, and its drain time under the load that follows.
func addPeakFigures(m *Model, figures *model.Figures, f *Forecast) {
	steps := f.FirstRun.Steps
	steps = steps[:min(len(steps), int(f.LoadEnd()/f.FirstRun.Step))]
	backlog := 0.0
	for _, step := range steps {
		backlog = max(backlog, m.TotalQueues()*float64(step.Ready+step.Unacked+step.Waiting))
	}
	figures.BacklogMessages = &backlog
	figures.DiskBytes = diskBytes(m, backlog)
	figures.DrainSeconds = model.DrainOfLongestQueue(steps)
}
