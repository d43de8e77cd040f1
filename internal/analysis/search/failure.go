package search

import "spillway/internal/result"

// Failure is why a run failed its value. Package searchdoc puts it into words.
type Failure struct {
	Code      FailureCode             `json:"code"`
	Messages  int64                   `json:"messages,omitzero"`   // for Shed and Parked
	Objective result.ThresholdOutcome `json:"objective,omitzero"`  // for MissedObjective
	Unhandled *result.Unhandled       `json:"unhandled,omitempty"` // the messages that caused that miss, if any did
	Detail    string                  `json:"detail,omitempty"`    // what the run says about it
}

// FailureCode is the kind of a Failure.
type FailureCode string

// The kinds of failure.
const (
	MissedObjective   FailureCode = "missed_objective"
	MissedExpectation FailureCode = "missed_expectation"
	Shed              FailureCode = "shed"
	Dropped           FailureCode = "dropped"
	Parked            FailureCode = "parked"
	WaitGrows         FailureCode = "wait_grows"
	ProducerBehind    FailureCode = "producer_behind"
	NothingFinished   FailureCode = "nothing_finished"
	OwnLimit          FailureCode = "own_limit"
	OwnCPU            FailureCode = "own_cpu" // Detail is the code of the finding
	Metastable        FailureCode = "metastable"
	BacklogStays      FailureCode = "backlog_stays"
)
