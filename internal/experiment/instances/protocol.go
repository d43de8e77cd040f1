package instances

import (
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/workergroup"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/workers/service"
)

// Roles of instances.
const (
	RoleLoad = "load" // it publishes
	RoleWork = "work" // it consumes
)

// An instance says hello. After that it sends reports, and the lead orders.

// hello is who calls.
type hello struct {
	Name, Role string
	Build      string // both ends must be of the same
	Clock      bool   // the connection is only there to compare clocks
}

// Task is what an instance is told of a run before anything is made on the servers.
type Task struct {
	Run     string            // its id
	Profile []byte            // as text
	Files   map[string][]byte // that it names
	Seed    uint64
	Prefix  string // of the run's names at the broker
	Traced  int64  // see load.Config
}

// start is where the run is, once it is made there, and what the instance is to do. It opens its connections for it.
type start struct {
	Scope    string        // at the broker
	Plan     topology.Plan // as much of it as publishers ask for
	Share    load.Share
	Workers  *workergroup.WorkerConfig // of an instance that works; nil otherwise
	Database postgres.Config           // of the same, without an address; the zero value is none
}

// order is a word of the lead. The zero value says that it is there.
type order struct {
	Refused string // why the instance is not wanted
	Late    bool   // the run has begun without it, and it waits for the end
	Task    *Task
	Verify  *Site
	Start   *start
	Clock   *origin         // the run's clock was set
	Begin   bool            // the load begins
	Stop    bool            // finish what is under way
	GiveUp  bool            // end, whatever is under way
	Fail    *service.Shares // in place of the usual ones
	Heal    bool            // back to them
	Measure time.Duration   // an end of the measured load; 0 is none
	End     bool            // the run is over, or will not be
	Pause   bool            // the same, and further runs may follow: stay connected
	Again   bool            // after Pause: join the next run
}

// report is a word of an instance. The zero value says that it is there.
type report struct {
	Events   []byte        // see wire.Writer
	First    time.Duration // when the first of them was heard, by the run's clock
	Ready    bool          // for the start
	Verified bool          // it has found the Site
	Failed   string        // why it cannot have its share
	Status   *status
	InTime   bool     // it goes by the run's clock
	Walked   bool     // no more arrivals come
	Done     *outcome // its share is done, and no event follows
	Idle     bool     // after Pause: its share has ended
}

// status is how an instance fares just now.
type status struct {
	Pool      postgres.PoolStats
	Simulated int64 // attempts that the failure model let fail
	CPU       time.Duration
	WrongBy   time.Duration // of its clock, at most so far
}

// outcome is what it knows of itself in the end.
type outcome struct {
	Punctuality load.Punctuality
	Findings    []result.Finding // about its process and its machine
}
