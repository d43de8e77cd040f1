package workermodel

import (
	"fmt"
	"slices"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
)

// This file takes the spare workers of a scenario away. A model's profile keeps them, since it is what the user deploys.

// withoutSpare returns the model with the workers that are left in each queue, and at least one.
func (m *Model) withoutSpare() *Model {
	if m.Scenario.Spare == 0 {
		return m
	}

	other := m.Clone()
	other.Scenario.Spare = 0
	p := other.Profile
	if p.IsConsumerGroup() && !p.Sharded() { // the others take over the partitions of a lost worker
		p.Kafka.Partitions = partitionsOf(p)
	}
	p.Topology.Queues = slices.Clone(p.Topology.Queues)
	for i := range p.Topology.Queues {
		p.Topology.Queues[i].Workers.Count = new(max(1, WorkersOf(m.Profile, i).Count-m.Scenario.Spare))
	}
	if !HasQueues(p) {
		p.Workers.Count = max(1, p.Workers.Count-m.Scenario.Spare)
	}
	p.Workers.Processes = min(p.Workers.Processes, p.TotalWorkers())
	return other
}

// SetsWithoutSpare returns the arguments of --set with which a run has lost some workers of a profile.
func SetsWithoutSpare(p *profile.Profile, spare int) (sets []string) {
	if spare == 0 {
		return nil
	}

	left := (&Model{Profile: p, Scenario: model.Scenario{Spare: spare}}).withoutSpare().Profile
	for i := range left.WorkersByQueue() {
		sets = append(sets, fmt.Sprint(KeyOfItem(p, i, model.CountKey), "=", WorkersOf(left, i).Count))
	}
	return append(sets, model.DifferingKeys(left, p, model.CountKey, "topology.queues")...)
}

// missedSpare returns a miss if the scenario leaves a queue without workers.
func missedSpare(m *Model) []model.Miss {
	for i := range m.Profile.WorkersByQueue() {
		if count := WorkersOf(m.Profile, i).Count; count <= m.Scenario.Spare {
			return []model.Miss{model.NewMiss(model.NoWorkerLeft, float64(m.Scenario.Spare), float64(count), model.CauseAt(sim.InQueue, i))}
		}
	}
	return nil
}
