package stack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Disruption is a reversible fault of a service.
type Disruption string

// The disruptions. Alarms apply only to RabbitMQ, which then stops reading from publishing
// connections.
const (
	Stopped     Disruption = "stopped"      // graceful stop; then restart
	Killed      Disruption = "killed"       // SIGKILL to every process; then restart
	Frozen      Disruption = "frozen"       // SIGSTOP to every process; then SIGCONT
	MemoryAlarm Disruption = "memory-alarm" // memory watermark set to 0; then restored
	DiskAlarm   Disruption = "disk-alarm"   // free disk limit set above any disk's size; then restored
	Partitioned Disruption = "apart"        // a RabbitMQ node is partitioned from its peers; then reconnected
	Synchronous Disruption = "synchronous"  // PostgreSQL responds to a commit only when StandbyName has confirmed it; then at once again
)

// memoryLimitPrefix is followed by the bytes of a MemoryLimit.
const memoryLimitPrefix = "memory-limit-"

// MemoryLimit returns the disruption that sets RabbitMQ's memory watermark to a size. It is restored as that of MemoryAlarm is.
func MemoryLimit(bytes int64) Disruption {
	return Disruption(memoryLimitPrefix + strconv.FormatInt(bytes, 10))
}

// limitBytes returns the size of a MemoryLimit, or 0 for another disruption.
func (d Disruption) limitBytes() uint64 {
	number, isLimit := strings.CutPrefix(string(d), memoryLimitPrefix)
	if bytes, err := strconv.ParseUint(number, 10, 63); isLimit && err == nil {
		return bytes
	}
	return 0
}

// StandbyName is the application_name of the standby that Synchronous waits for.
const StandbyName = "spillway_standby"

// ErrUnknownDisruption is returned for a disruption that the service does not support.
var ErrUnknownDisruption = errors.New("unsupported disruption")

// Release ends a disruption. It returns when the change is applied and, after a restart, when the
// service is ready. Call it once.
type Release func(ctx context.Context) error

// releaseTimeout bounds a release that cannot use the caller's context, which may have ended. It
// gives a restarted server its full ready timeout.
const releaseTimeout = readyTimeoutDefault + 30*time.Second

// Erlang calls that raise and clear an alarm. rabbitmqctl makes the same calls.
const (
	setMemoryWatermark = "vm_memory_monitor:set_vm_memory_high_watermark(%s)."
	setDiskFreeLimit   = "rabbit_disk_monitor:set_disk_free_limit(%s)."

	zeroWatermark = "0.0"              // fraction of the machine's memory; any use raises the alarm
	hugeDiskLimit = "1000000000000000" // bytes, more free space than a disk has
)

// Disruptions lists the disruptions that a service supports.
func Disruptions(service string) []Disruption {
	common := []Disruption{Stopped, Killed, Frozen}
	switch baseServiceName(service) {
	case RabbitMQ:
		return append(common, MemoryAlarm, DiskAlarm, Partitioned)
	case PostgreSQL:
		return append(common, Synchronous)
	default:
		return common
	}
}

// disruptable is a stack whose servers this process can stop, start and signal.
type disruptable interface {
	Control
	// Stop stops a service gracefully (PostgreSQL: fast shutdown), and kills it after a grace
	// period. Data and ports are kept. Stopping a stopped service is not an error.
	Stop(ctx context.Context, service string) error
	// Start restarts a stopped service with the same ports and data, and returns when it is ready.
	// Starting a running service is not an error.
	Start(ctx context.Context, service string) error
	// Signal sends a signal to the service. SIGKILL, SIGSTOP and SIGCONT reach all its processes;
	// any other signal only its main process.
	Signal(ctx context.Context, service string, signal syscall.Signal) error
}

// hold applies a disruption to a service, and rolls it back if that fails.
func hold(ctx context.Context, c disruptable, service string, d Disruption) (Release, error) {
	isMemoryLimit := d.limitBytes() > 0 && baseServiceName(service) == RabbitMQ
	if !isMemoryLimit && !slices.Contains(Disruptions(service), d) {
		return nil, fmt.Errorf("%w: %s for %s", ErrUnknownDisruption, d, service)
	}
	if _, has := c.Versions()[service]; !has {
		return nil, fmt.Errorf("%w: %q", ErrUnknownService, service)
	}
	apply, revert := transitions(c, service, d)
	if err := apply(ctx); err != nil {
		revertCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
		defer cancel()
		return nil, errors.Join(fmt.Errorf("apply %s to %s: %w", d, service, err), revert(revertCtx))
	}
	return revert, nil
}

// transitions returns the functions that apply and revert a disruption.
func transitions(c disruptable, service string, d Disruption) (apply, revert func(context.Context) error) {
	start := func(ctx context.Context) error { return c.Start(ctx, service) }
	signal := func(s syscall.Signal) func(context.Context) error {
		return func(ctx context.Context) error { return c.Signal(ctx, service, s) }
	}
	eval := func(format, limit string) func(context.Context) error {
		return func(ctx context.Context) error { return c.Eval(ctx, service, fmt.Sprintf(format, limit)) }
	}
	peers := func(format string) func(context.Context) error {
		return func(ctx context.Context) error { return evalWithPeerNames(ctx, c, service, format) }
	}
	standby := func(name string) func(context.Context) error {
		return func(ctx context.Context) error { return setStandby(ctx, c.Addresses().Postgres, name) }
	}
	if bytes := d.limitBytes(); bytes > 0 {
		return eval(setMemoryWatermark, fmt.Sprintf("{absolute, %d}", bytes)), eval(setMemoryWatermark, memoryWatermark)
	}
	switch d {
	case Synchronous:
		return standby(StandbyName), standby("")
	case Stopped:
		return func(ctx context.Context) error { return c.Stop(ctx, service) }, start
	case Killed:
		return signal(syscall.SIGKILL), start
	case Frozen:
		return signal(syscall.SIGSTOP), signal(syscall.SIGCONT)
	case MemoryAlarm:
		return eval(setMemoryWatermark, zeroWatermark), eval(setMemoryWatermark, memoryWatermark)
	case Partitioned:
		return peers(isolateNode), peers(rejoinNode)
	default:
		return eval(setDiskFreeLimit, hugeDiskLimit), eval(setDiskFreeLimit, diskFreeLimit)
	}
}

// assertMemoryAlarm is an Erlang expression that fails unless %t says whether a node of the cluster has a memory alarm.
const assertMemoryAlarm = "%t = [N || {{resource_limit, memory, N}, _} <- rabbit_alarm:get_alarms()] =/= []."

// HasMemoryAlarm reports whether a node of RabbitMQ has its memory alarm raised now. The management API would say so
// only seconds later.
func HasMemoryAlarm(ctx context.Context, c Control) (bool, error) {
	if c.Eval(ctx, RabbitMQ, fmt.Sprintf(assertMemoryAlarm, false)) == nil {
		return false, nil
	}
	err := c.Eval(ctx, RabbitMQ, fmt.Sprintf(assertMemoryAlarm, true)) // the first may have failed for another reason
	return err == nil, err
}

// Erlang expressions that partition a node from its peers, listed in %s, and heal the partition.
// Two nodes connect only if each has the cookie that the other expects. Changing the cookie for the
// peers breaks no existing connection, so those are closed too. From then on both sides refuse each
// other. Clients are unaffected, and so is Eval, which has the node's own cookie.
//
// A packet filter would be more realistic, but needs privileges that containers lack. The
// difference is that nodes notice a refused connection at once, but lost packets only after up to a
// minute. Use Frozen to test that slow detection.
const (
	isolateNode = `[begin erlang:set_cookie(P, spillway_apart), erlang:disconnect_node(P) end || P <- [%s]], ok.`
	rejoinNode  = `[begin erlang:set_cookie(P, erlang:get_cookie()), net_kernel:connect_node(P) end || P <- [%s]], ok.`
)

// evalWithPeerNames evaluates isolateNode or rejoinNode on the service's node, with the names of the
// other nodes filled in.
func evalWithPeerNames(ctx context.Context, c Control, service, format string) error {
	var peers []string
	nodes := c.Addresses().NodesOf(baseServiceName(service))
	for _, n := range nodes {
		if n.Service != service {
			peers = append(peers, "'"+n.Name+"'")
		}
	}
	if len(peers) == len(nodes) || len(peers) == 0 {
		return fmt.Errorf("%w: %s is not a cluster node", ErrNoCluster, service)
	}
	return c.Eval(ctx, service, fmt.Sprintf(format, strings.Join(peers, ", ")))
}
