package instances

import (
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/sut/workergroup"
	"spillway/internal/traffic"
	"spillway/workers"
)

// Roles of instances.
const (
	RoleLoad = "load" // the instance publishes
	RoleWork = "work" // the instance consumes
)

// The types below are the wire protocol. An instance sends a hello and then reports; the lead
// sends instructions. gob matches fields by name, so hello and instruction.Refused must keep
// theirs: with them, the lead rejects an instance of another build.

// hello identifies the connecting instance.
type hello struct {
	Name, Role string
	Build      string // spillway's build, which must be the same on both ends
	Clock      bool   // this connection is only for comparing clocks
}

// Task describes a run to an instance, before anything is provisioned.
type Task struct {
	Run        string            // run id
	Profile    []byte            // YAML
	Files      map[string][]byte // the files that the profile names
	Seed       uint64
	Prefix     string // prefix of the run's names at the broker
	TraceEvery int64  // one message in this many is traced; see traffic.Config.TraceEvery
}

// start tells an instance where the provisioned run is and what its share is. The instance then
// opens its connections.
type start struct {
	Scope    string        // the broker namespace
	Plan     topology.Plan // only the fields that publishers use
	Share    traffic.Share
	Workers  *workergroup.WorkerConfig // for a work instance; nil otherwise
	Database postgres.Config           // for a work instance, which adds its own PostgreSQL address; zero without a database
}

// instruction is a message from the lead to an instance. The zero value is a heartbeat.
type instruction struct {
	Refused     string // why the instance is rejected
	Late        bool   // the run started without this instance, which must wait for it to end
	Task        *Task
	Verify      *Resources
	Start       *start
	Clock       *origin         // set the run's clock to this origin
	Begin       bool            // start the load
	Stop        bool            // finish the work in progress
	GiveUp      bool            // abort the work in progress
	Faults      *workers.Faults // replaces the faults in force
	ReadUsageAt time.Duration   // record resource usage: the measured load started or ended at this time of the run's clock; 0 if unset
	End         bool            // the run is over or cancelled
	EndAndStay  bool            // like End, but stay connected for further runs
	Again       bool            // after EndAndStay: join the next run
}

// report is a message from an instance. The zero value is a heartbeat.
type report struct {
	Events        []byte        // see codec.Writer
	First         time.Duration // when the first event was observed, on the run's clock
	Ready         bool          // the instance has accepted the task
	Verified      bool          // the instance has found the Resources
	Failed        string        // why the instance cannot do its share
	Status        *status
	ClockSet      bool         // the instance has set its copy of the run's clock
	ScheduleEnded bool         // a load instance has reached the end of its schedule, or was stopped; Done follows
	Done          *finalReport // the instance's share is done, and no event follows
	Idle          bool         // after EndAndStay: the instance's share has ended
}

// status is a snapshot of an instance's counters.
type status struct {
	Workers       workergroup.Status
	CPU           time.Duration
	MaxClockError time.Duration // largest possible error of the instance's clock so far
}

// finalReport is an instance's final report about itself.
type finalReport struct {
	Punctuality traffic.Punctuality
	Findings    []result.Finding // about the instance's process and machine
}
