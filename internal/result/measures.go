package result

// Rates are means per second over the measured load; null if its duration was 0.
type Rates struct {
	Offered   *float64 `json:"offered_per_second"`
	Confirmed *float64 `json:"confirmed_per_second"`
	Delivered *float64 `json:"delivered_per_second"`
	Acked     *float64 `json:"acked_per_second"`
	Applied   *float64 `json:"applied_per_second"` // goodput
	Parked    *float64 `json:"parked_per_second"`
	Settled   *float64 `json:"settled_per_second"` // left the queues; only for a service without service.done
}

// Latencies are the distributions of a run, in seconds, without the warm-up. One without samples is
// null. A message is due when the schedule says that it should be sent. Confirm and SojournUncorrected
// start when it was sent instead, so they omit its wait for a stalled broker (coordinated
// omission).
type Latencies struct {
	Confirm            *Latency `json:"confirm"`             // from sent to confirmed
	Acceptance         *Latency `json:"acceptance"`          // from due to confirmed
	Sojourn            *Latency `json:"sojourn"`             // from due to the commit of the effect
	SojournUncorrected *Latency `json:"sojourn_uncorrected"` // from sent to the commit of the effect
	Service            *Latency `json:"service"`             // from the handler's start to the commit
	ScheduleLag        *Latency `json:"schedule_lag"`        // from due to sent; high if the generator fell behind
	RelayLag           *Latency `json:"relay_lag"`           // from the commit of the outbox row to the confirm
	DelayError         *Latency `json:"delay_error"`         // from sent to a retry tier until delivered again, minus the tier's delay
	Response           *Latency `json:"response"`            // from due to the end of an HTTP response
}

// Latency is one distribution in seconds, from a full histogram. Its percentiles may be unknown; see OmitPercentiles.
type Latency struct {
	Count int64   `json:"count"` // samples, above 0
	Min   float64 `json:"min"`
	Mean  float64 `json:"mean"`
	P50   float64 `json:"p50"`
	P90   float64 `json:"p90"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	P999  float64 `json:"p999"`
	Max   float64 `json:"max"`

	P1 *float64 `json:"p1"` // null in results of earlier releases

	roughMedian float64 // see RoughMedian
}

// OldestAges are the ages of the oldest message by location, sampled ten times a second.
type OldestAges struct {
	Work      *Age            `json:"work"`      // ready in the work queue
	Retry     *Age            `json:"retry"`     // in any retry tier
	Parking   *Age            `json:"parking"`   // in the parking queue
	Unsettled *Age            `json:"unsettled"` // anywhere, from when it was due until it is handled, parked, shed or returned
	Tiers     map[string]*Age `json:"tiers"`     // by the tier's name, which is its delay before topology.time_scale
}

// Age summarises the age of the oldest message in one location over the run, in seconds. An empty
// location has age 0.
type Age struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
	End float64 `json:"end"` // at the end of the run
}

// Outcomes of a retry storm.
const (
	StormStable     = "stable"     // the system stayed in its steady state
	StormRecovered  = "recovered"  // it left the steady state, and returned under load or with only retry delays left
	StormMetastable = "metastable" // the fault ended, but goodput did not recover
	StormUndecided  = "undecided"  // the load ended before recovery could be judged
)

// Storm describes the retries that a fault caused. For a run, it describes the worst fault window.
// A value that could not be measured is null. A return is a message that comes back from a retry
// tier; returns are counted in time bins of up to a second.
type Storm struct {
	Amplification        *float64 `json:"amplification"`           // deliveries per distinct message
	BaselinePerSecond    *float64 `json:"baseline_per_second"`     // messages due per second before the fault
	PeakReturnsPerSecond *float64 `json:"peak_returns_per_second"` // rate of returns in the busiest bin
	SizePerSecond        *float64 `json:"size_per_second"`         // for a fault, PeakReturnsPerSecond; for a run, the peak over its full length, with or without a fault
	SmoothedPerSecond    *float64 `json:"smoothed_per_second"`     // SizePerSecond over enough bins for 100 returns, or a second; null in older results
	Synchronisation      *float64 `json:"synchronisation"`         // returns in the busiest bin / the mean per bin; 1 means evenly spread
	DebtMax              *float64 `json:"debt_max"`                // maximum number of messages in tiers
	AreaMessages         *float64 `json:"area_messages"`           // new and returning messages in excess of the workers' capacity, summed over the bins
	RecoverySeconds      *float64 `json:"recovery_seconds"`        // from the end of the fault; null without a recovery under load
	Outcome              string   `json:"outcome"`                 // a Storm* constant; "" without a fault

	// These are null unless the load ended before the recovery.
	RecoveryAtLeastSeconds  *float64 `json:"recovery_at_least_seconds"` // the load after the end of the fault
	RecoveryEstimateSeconds *float64 `json:"recovery_estimate_seconds"` // under further load; null if the backlog was not seen to shrink
}

// Inbox holds the database measures. The inbox is the table that deduplicates messages, and a claim
// is a message's id in it.
type Inbox struct {
	AppliedPerSecond   *float64   `json:"applied_per_second"`
	ClaimsPerSecond    *float64   `json:"claims_per_second"`
	DuplicatesAbsorbed int64      `json:"duplicates_absorbed"`
	CommitsPerSecond   *float64   `json:"commits_per_second"`
	RowsPerCommit      *float64   `json:"rows_per_commit"`     // claims / commits
	CommitsPerMessage  *float64   `json:"commits_per_message"` // transactions with an effect / messages with one
	WALBytes           *float64   `json:"wal_bytes"`
	WALBytesPerMessage *float64   `json:"wal_bytes_per_message"`
	DeadTuples         *float64   `json:"dead_tuples"`
	Events             *Events    `json:"events"`    // null when no relay publishes refusal events, or when they could not be audited
	Retention          *Retention `json:"retention"` // null if the inbox is never purged
}

// Retention describes the purges of the inbox.
type Retention struct {
	Policy         string  `json:"policy"`          // delete or partitions
	Purges         int64   `json:"purges"`          // completed purges
	Claims         int64   `json:"claims"`          // claims removed
	Postponed      int64   `json:"postponed"`       // purges at least partly deferred because the inbox was in use
	Failed         int64   `json:"failed"`          // purges that failed in the database
	BusySeconds    float64 `json:"busy_seconds"`    // total time spent purging
	LongestSeconds float64 `json:"longest_seconds"` // duration of the longest purge
}

// Events accounts for the outgoing events of business refusals. The run fails unless Refused, Rows
// and Distinct are equal.
type Events struct {
	Refused    int64  `json:"refused"`    // messages with a refusal in the effect log
	Rows       int64  `json:"rows"`       // events in the outbox
	Unsent     int64  `json:"unsent"`     // rows that are not marked as sent
	Distinct   int64  `json:"distinct"`   // events at the broker, by id
	Duplicates int64  `json:"duplicates"` // extra copies at the broker
	Relay      *Relay `json:"relay"`
}

// Redrive counts what the redrive phase moved from the parking queue back to the work queue.
type Redrive struct {
	Parked int64 `json:"parked"` // messages parked at its start
	Moved  int64 `json:"moved"`  // parked messages that were moved to the work queue
	Back   int64 `json:"back"`   // messages parked during the redrive
	// Duplicates are the further copies of a message among Moved, as after a duplicate publish. It is 0 in older results.
	Duplicates int64 `json:"duplicates"`
}

// Publish describes how messages reached the broker, and what that publish mode lost.
type Publish struct {
	Mode               string `json:"mode"`                 // direct, outbox, db-first or publish-first; request if the user's service publishes
	Orders             *int64 `json:"orders"`               // business rows committed; null without a database on the load side
	OrdersWithoutEvent *int64 `json:"orders_without_event"` // committed, but the event is neither confirmed nor pending
	EventsWithoutOrder *int64 `json:"events_without_order"` // confirmed, but the order is not committed
	Relay              *Relay `json:"relay"`                // null without an outbox
	// SentEachSecond counts first publishes by send time, for each full second of the measured
	// load. It is empty if observers were off.
	SentEachSecond []int64 `json:"sent_each_second"`
	// HeaderBytes is what the properties and headers add to the last message; null unless load.size is below 480.
	HeaderBytes *int64 `json:"header_bytes"`
}

// Relay counts the work of the relays, which claim batches of outbox rows, publish them and mark
// them as sent.
type Relay struct {
	Batches    int64 `json:"batches"`     // batches with at least one row
	Published  int64 `json:"published"`   // writes to the broker
	Duplicates int64 `json:"duplicates"`  // writes of rows that were already confirmed
	LostClaims int64 `json:"lost_claims"` // batches whose transaction ended before the rows were marked as sent
	Kills      int64 `json:"kills"`       // relays killed by the profile
	Skipped    int64 `json:"skipped"`     // rows overtaken by later rows and left unsent; must be 0

	PendingMax *int64 `json:"pending_max"` // maximum of unconfirmed rows; null for refusal events
}

// Signals are the signs of backpressure and failure that an operator would see.
type Signals struct {
	BlockedSeconds     *float64 `json:"blocked_seconds"` // time in which the broker blocked a connection
	Reconnects         int64    `json:"reconnects"`
	ConsumerCancels    int64    `json:"consumer_cancels"`
	BreakerOpens       int64    `json:"breaker_opens"`
	BreakerOpenSeconds *float64 `json:"breaker_open_seconds"`
	PoolWaitSeconds    *float64 `json:"pool_wait_seconds"` // wait for a database connection, summed over the handlers
	Nacks              int64    `json:"nacks"`             // nacked publishes of the producer, repeats included
	Unknowns           int64    `json:"unknowns"`          // publishes of the producer with no confirm or nack, repeats included
	CatchUp            CatchUp  `json:"catch_up"`
	FellBehind         string   `json:"fell_behind"`  // a Behind* constant; "" without the finding fell-behind, and in older results
	DropSetting        string   `json:"drop_setting"` // the limit by which the broker dropped messages, or may have; otherwise ""

	// UnfinishedGrowth is the share of the offered rate by which unfinished work grew, or 0 if it did not clearly grow. It
	// is null unless the load was constant and without faults, and in older results.
	UnfinishedGrowth *float64 `json:"unfinished_growth"`

	// These count messages by what they met when they were due. They are null in older results.
	BlockedMessages *int64 `json:"blocked_messages"` // the broker was blocking a publisher
	HeldBack        *int64 `json:"held_back"`        // their confirm window was full; null unless a schedule feeds the publishers directly

	ConcurrencyLimit *ConcurrencyLimit `json:"concurrency_limit"` // null without an adaptive limit
	WorkersMax       *int64            `json:"workers_max"`       // maximum number of concurrent workers; null if the worker count is fixed
}

// ConcurrencyLimit is the range of the workers' adaptive limits on concurrent handlers. End is the highest at the end.
type ConcurrencyLimit struct {
	Min int64 `json:"min"`
	Max int64 `json:"max"`
	End int64 `json:"end"`
}

// CatchUp describes how the generator handled arrivals that it was late for.
type CatchUp struct {
	Policy string `json:"policy"`
	Late   int64  `json:"late"`   // messages picked up 10 ms or more after they were due
	Bursts int64  `json:"bursts"` // groups of late messages that were sent back to back
}

// Process is the resource usage of the generator and the workers.
type Process struct {
	CPUSeconds                *float64 `json:"cpu_seconds"`
	CPUMicrosecondsPerMessage *float64 `json:"cpu_microseconds_per_message"`
	AllocationsPerMessage     *float64 `json:"allocations_per_message"` // heap objects; null if workers run in separate processes
	MaxRSSBytes               int64    `json:"max_rss_bytes"`           // since the run started (Linux) or the process did (elsewhere)
	GCPauseMaxSeconds         *float64 `json:"gc_pause_max_seconds"`    // since the process started

	// The following fields cover the measured load. They are null, and GOMAXPROCS is 0, if the run
	// ended before it. The validity limits are in docs/reference/measurement.md.
	GOMAXPROCS              int      `json:"gomaxprocs"`
	CPUShareOfMachine       *float64 `json:"cpu_share_of_machine"`    // own CPU time / capacity of all CPUs
	CPUShareOfGOMAXPROCS    *float64 `json:"cpu_share_of_gomaxprocs"` // own CPU time / capacity of GOMAXPROCS CPUs
	GCPauseP99Seconds       *float64 `json:"gc_pause_p99_seconds"`    // p99 of stop-the-world pauses
	GCPauseLoadMaxSeconds   *float64 `json:"gc_pause_load_max_seconds"`
	GoroutineWaitP99Seconds *float64 `json:"goroutine_wait_p99_seconds"` // from runnable to running
	ThreadWaitMeanSeconds   *float64 `json:"thread_wait_mean_seconds"`   // run queue wait per time slice; null when unknown
	ThreadWaitRatio         *float64 `json:"thread_wait_ratio"`          // mean number of threads waiting for a CPU
	ThrottledRatio          *float64 `json:"throttled_ratio"`            // throttled / all periods of a CPU limit; null without a limit
	StealRatio              *float64 `json:"steal_ratio"`                // share of the machine's CPU time taken by the hypervisor; null when unknown
	OthersShareOfMachine    *float64 `json:"others_share_of_machine"`    // CPU used by programs other than spillway and its servers; null when unknown

	// The following fields cover the entire run.
	GeneratorLagP50Seconds *float64 `json:"generator_lag_p50_seconds"` // from due until handed to a publisher, independent of the broker; null without a schedule
	GeneratorLagP99Seconds *float64 `json:"generator_lag_p99_seconds"`
	PublisherSlowRatio     *float64 `json:"publisher_slow_ratio"`  // share of messages that were 50 ms late or shed because of the publisher alone; null if no schedule feeds a publisher
	ProbeGapMaxSeconds     *float64 `json:"probe_gap_max_seconds"` // longest gap between two samples of OldestAges
	ClockDriftSeconds      *float64 `json:"clock_drift_seconds"`   // maximum lead of the wall clock over the monotonic clock; negative if behind
}

// Subscriber counts what a second service, bound to the orders exchange, received.
type Subscriber struct {
	Deliveries int64 `json:"deliveries"`
	Retries    int64 `json:"retries"` // deliveries of retries, which were meant only for spillway's own workers
}

// Effect describes side effects outside the database.
type Effect struct {
	Kind    string   `json:"kind"`    // http or command
	Service *Service `json:"service"` // from the called service's own records; null unless that service is spillway's
	Command *Command `json:"command"` // null unless handlers run a command
	// RelayDeaths counts the early exits of the relay processes that perform the effects after the
	// commit; null without such a relay.
	RelayDeaths *int64 `json:"relay_deaths"`
}

// Service holds the counts of the HTTP service that handlers call.
type Service struct {
	Calls      int64 `json:"calls"`
	Effects    int64 `json:"effects"`
	Duplicates int64 `json:"duplicates"` // effects beyond the first of each message
	Missing    int64 `json:"missing"`    // applied in the database, but will never take effect here
	Pending    int64 `json:"pending"`    // applied, and still pending in the relay when the run ended
	Unapplied  int64 `json:"unapplied"`  // took effect here but were not applied, for example parked afterwards
}

// Command counts the external processes that handled deliveries.
type Command struct {
	Started int64 `json:"started"`
	Died    int64 `json:"died"`    // exited without responding
	Silent  int64 `json:"silent"`  // killed after a response timeout
	Garbled int64 `json:"garbled"` // killed after an invalid response
}

// Errors groups the errors of a run by text, most frequent first.
type Errors struct {
	Handlers []ErrorCount `json:"handlers"`
	TimedOut *int64       `json:"timed_out"` // those of the failed attempts that lasted for workers.handler_timeout
}

// ErrorCount is the number of handler failures with one error.
type ErrorCount struct {
	Text  string `json:"text"`  // with secrets masked; "" stands for all errors of the class that are not listed
	Class string `json:"class"` // transient, permanent or unknown
	Count int64  `json:"count"` // attempts, warm-up included
}

// Backlog describes the messages that were published before any consumer started (load.backlog).
//
// The backlog has drained when each of its messages is handled or parked and the work queue has
// caught up with the ongoing load. Times count from the start of the consumers. DrainSeconds and
// the two rates are null if it did not drain.
type Backlog struct {
	Messages           int64    `json:"messages"`                   // messages confirmed when the consumers started
	FillSeconds        float64  `json:"fill_seconds"`               // time to publish them
	DrainSeconds       *float64 `json:"drain_seconds"`              // time to drain
	DrainPerSecond     *float64 `json:"drain_per_second"`           // Messages / DrainSeconds: how fast the queue shrank
	ProcessedPerSecond *float64 `json:"processed_per_second"`       // consumer throughput, including new arrivals
	LevelPerSecond     *float64 `json:"level_per_second,omitempty"` // the same, without the start and the end of the drain
	ToppedUp           bool     `json:"topped_up,omitempty"`        // a plan published it while the consumers ran; Messages then counts all, and it has no times
	OutlastedLoad      bool     `json:"outlasted_load"`             // the load ended first, so DrainSeconds is optimistic
	// RateLimited means that --max-rate slowed the publishing. A backlog that was topped up then has not saturated the consumers.
	RateLimited bool `json:"rate_limited,omitempty"`
}

// IsFillingAt reports whether consumers may still have waited for a slowed backlog at a second of the time series. b may be nil.
func (b *Backlog) IsFillingAt(elapsed float64) bool {
	return b != nil && b.RateLimited && elapsed < b.FillSeconds
}
