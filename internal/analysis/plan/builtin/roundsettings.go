package builtin

import (
	"strconv"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file has the size of a round, and its remedies, for workers that poll.

// applyRounds applies the size of a round, which is at least any concurrency.
func applyRounds(c *candidate) {
	original := c.question.original.Workers.Poll.Size
	if original == 0 {
		return
	}

	size := original
	reason := "as in the input runs"
	switch chosen := c.RoundSize; {
	case chosen > original:
		size, reason = chosen, "in larger rounds, handlers idle less while the slowest message is finished"
	case chosen > 0 && chosen < original:
		size, reason = chosen, "a larger round takes too long"
	}
	for i := range c.Sizes {
		if _, concurrency := c.question.workersAt(&c.Design, i, c.Sizes[i]); concurrency > size {
			size, reason = concurrency, "one message per handler"
		}
	}

	c.Profile.Workers.Poll.Size = size
	c.Profile.Workers.Prefetch = size
	c.set(profile.PollSizeKey, strconv.Itoa(size), c.reasonUnlessGiven(anyItem, profile.PollSizeKey, reason))
}

// smallerRounds halves the size of a round, down to the concurrency.
func smallerRounds(a *obstacle) []solve.Design {
	workers := workermodel.WorkersOf(a.Profile, a.Item)
	size := max(workers.Concurrency, workers.Poll.Size/2)
	if size >= workers.Poll.Size || a.RoundSize > a.question.original.Workers.Poll.Size {
		return nil
	}
	return a.With(func(d *solve.Design) { d.RoundSize = size })
}

// largerRounds returns the size, a power of two times the present one, at which the handlers idle half as much.
func largerRounds(a *obstacle) []solve.Design {
	const negligibleIdle = 0.1
	present := a.Profile.Workers.Poll.Size
	wasLowered := a.RoundSize > 0 && a.RoundSize < a.question.original.Workers.Poll.Size
	if present == 0 || wasLowered {
		return nil
	}

	item := a.OfQueue(a.Item).Clone()
	idle := workermodel.IdleShareOfRound(item)
	if idle < negligibleIdle {
		return nil
	}

	workers := &item.Profile.Workers
	for workers.Prefetch < a.Profile.MaxPrefetch() && workermodel.IdleShareOfRound(item) > idle/2 && workers.Prefetch < maxRoundGrowth*present {
		workers.Prefetch = min(2*workers.Prefetch, a.Profile.MaxPrefetch())
	}
	if workermodel.IdleShareOfRound(item) > idle-negligibleIdle/2 {
		return nil
	}
	return a.With(func(d *solve.Design) { d.RoundSize = workers.Prefetch })
}

// maxRoundGrowth bounds one step of largerRounds. No size shortens a poll that takes a request for each message.
const maxRoundGrowth = 16
