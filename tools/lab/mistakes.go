package main

import (
	"fmt"
	"slices"
	"strings"
)

// mistake is a common belief about brokers, with a scenario that disproves it (wrong), and one that
// differs only by the fix (right).
type mistake struct {
	belief   string
	wrong    *scenario
	label    string // label of the figure
	figure   figure // figure compared between both runs; lower is better
	right    *scenario
	fixLabel string
}

func knownMistakes() []mistake {
	return []mistake{
		{"Automatic acks are safe", &autoAck, "Messages lost with one killed worker", lostMessages, &workerKilled, "With an ack after the commit"},
		{"Retries keep the order", &orderWithRetries, "Out of order when one attempt in ten fails", outOfOrder, &orderWithShards, "With `order.policy=sharded`"},
		{"Each message waits for its own TTL", &ownTTL, "Retry delay error (p99)", delayError, &databaseDown, "With a queue for each delay"},
		{"A waiting retry blocks no other message", &fewPending, "Median latency with MaxAckPending 50", medianSojourn, &retrying, "Without that limit"},
		{"A message has one handler at a time", &lowVisibility, "Duplicates of 100 with a 7 s handler and a 6 s visibility timeout", duplicateDeliveries, &longVisibility, "With 30 s"},
	}
}

// mistakes describes each belief that the runs disprove, with the affected brokers and the commands
// for both runs.
func (s *study) mistakes() (texts []string) {
	for _, m := range knownMistakes() {
		var affected []string
		var commands string
		var fixed []float64
		right := s.cellsOf(m.right)
		for i, c := range s.cellsOf(m.wrong) {
			if len(right) == 0 || !allBelow(right[i].values(&m.figure), c.values(&m.figure)) {
				continue
			}
			affected = append(affected, c.broker.name+" "+medianAndRange(c.values(&m.figure), s.rounds, m.figure.text))
			fixed = slices.Concat(fixed, right[i].values(&m.figure))
			commands = m.wrong.command(c.broker) + "\n    " + m.right.command(c.broker)
		}
		if affected != nil {
			texts = append(texts, fmt.Sprintf("**%s.** %s: %s. %s: %s.\n\n    %s", m.belief, m.label, strings.Join(affected, ", "),
				m.fixLabel, medianAndRange(fixed, len(fixed), m.figure.text), commands))
		}
	}
	return texts
}
