package builtin

import (
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says when the backlog of an outage triggers an alarm of RabbitMQ, which blocks the publishers.

const (
	// metadataBytes is the minimum memory that a quorum queue uses per message (RabbitMQ 4 documentation, quorum queues).
	metadataBytes = 32
	// idleBrokerBytes is the resident size of an idle node, as measured on RabbitMQ 4.3.
	idleBrokerBytes = 150 << 20
	// logsPerNode is the memory that the same documentation asks for, as a multiple of the write-ahead log.
	logsPerNode = 3
)

// addAlarms divides the load evenly among the brokers.
func addAlarms(pl *planner) {
	rate := pl.planned.HighestRate() / float64(pl.plan.Asked.Stacks)
	messageBytes := float64(pl.req.Size + model.MessageOverheadBytes)
	if pl.req.Disk > 0 {
		pl.plan.Alarms.DiskSeconds = result.Number(max(0, pl.req.Disk-model.BrokerLogBytes) / messageBytes / rate)
	}
	if pl.req.Memory == 0 {
		return
	}

	logBytes := 0.0
	if pl.original.Topology.QueueType == profile.QueueQuorum {
		logBytes = model.BrokerLogBytes
	}
	pl.plan.Alarms.MemorySeconds = result.Number(messagesUntilAlarm(pl.req.Memory, logBytes, messageBytes) / rate)

	if pl.req.Memory < logsPerNode*logBytes {
		pl.plan.Notes = append(pl.plan.Notes, "a quorum queue keeps up to "+result.BytesText(logBytes)+" of its log in memory, so a node should have "+
			result.BytesText(logsPerNode*logBytes)+"; with less, the alarm may come even without an outage")
	}
}

// messagesUntilAlarm returns the backlog at which a node reaches a limit on its memory. That holds whole messages until
// the log is full, and the metadata of all.
func messagesUntilAlarm(limit, logBytes, messageBytes float64) float64 {
	free := max(0, limit-idleBrokerBytes)
	return max(free/(messageBytes+metadataBytes), (free-logBytes)/metadataBytes)
}
