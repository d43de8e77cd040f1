package plan

import (
	"fmt"

	"spillway/internal/model"
)

// Fleet is the plan for the instances of a user's service under varying traffic, or in an outage.
type Fleet struct {
	Name             string      `json:"name"` // of the profile
	Traffic          string      `json:"traffic"`
	PeakPerSecond    float64     `json:"peak_per_second"`   // in the busiest minute
	ObjectiveSeconds float64     `json:"objective_seconds"` // limit on the oldest age; 0 if there is none
	Sizes            []FleetSize `json:"sizes"`             // without and then with the outage; empty if no size is enough
	Prefetch         *int        `json:"prefetch"`          // of each instance; null if it was not seen
	PrefetchReason   string      `json:"prefetch_reason"`

	OutageFromSeconds *float64      `json:"outage_from_seconds"` // start of the outage, at the worst moment
	Timeline          []Moment      `json:"timeline"`
	Scaler            *model.Scaler `json:"scaler"` // null without RabbitMQ, and for a missed plan
	Queues            Queues        `json:"queues"`

	Assumptions []string `json:"assumptions"`
	Files       []string `json:"files"` // to deploy, next to answer.json
}

// FleetSize is a number of instances, and what to expect of them.
type FleetSize struct {
	Outage       bool          `json:"outage"`
	Instances    int           `json:"instances"`
	Extrapolated bool          `json:"extrapolated"` // no run had so many instances
	Connections  *int          `json:"database_connections"`
	Simulated    model.Figures `json:"simulated"`
	Least        model.Figures `json:"least"` // the good end of the range: slightly faster instances
	Greatest     model.Figures `json:"greatest"`
}

// Size returns the fleet to deploy, or nil if none is enough.
func (f *Fleet) Size() *FleetSize {
	if len(f.Sizes) == 0 {
		return nil
	}
	return &f.Sizes[len(f.Sizes)-1]
}

// AddAssumption formats a sentence, and appends it to the assumptions.
func (f *Fleet) AddAssumption(sentence string, args ...any) {
	f.Assumptions = append(f.Assumptions, fmt.Sprintf(sentence, args...))
}

// Queues are the queues of a service on RabbitMQ.
type Queues struct {
	Work     string   `json:"work"`
	Retry    []string `json:"retry"`
	Parking  string   `json:"parking"`           // "" if none is known
	Retrying float64  `json:"retrying_messages"` // messages in the retry queues at the peak, without an outage
	AutoAck  bool     `json:"auto_ack"`
}

// Demand is the load that the planned instances of a user's service put on the broker and the
// database.
type Demand struct {
	PerMessage Usage `json:"per_message"` // measured
	AtPeak     Usage `json:"at_peak"`     // per second
	AtCapacity Usage `json:"at_capacity"` // per second, while a backlog drains

	BrokerDiskBytes *float64 `json:"broker_disk_bytes"` // of the largest backlog, on each node
	WALBytes        *float64 `json:"wal_bytes"`         // of the whole traffic

	ConnectionLimit *int `json:"connection_limit"`
	LimitIsGiven    bool `json:"limit_is_given"` // the user gave ConnectionLimit; otherwise it is the test server's
}

// Usage is an amount of work for the broker and the database. A null was not measured.
type Usage struct {
	Messages *float64 `json:"messages"` // deliveries, and the service's publishes
	Commits  *float64 `json:"commits"`
	WALBytes *float64 `json:"wal_bytes"`
}
