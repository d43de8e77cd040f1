package instances

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/observe/host"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/monitor"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/sut/workergroup"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/internal/validate/account"
)

// BenchmarkLead runs a lead on one CPU, with instances in another process that report 500,000
// messages per second, of which one in a thousand is parked. It measures CPU time per message, the
// maximum event delay, and peak memory including the audit.
func BenchmarkLead(b *testing.B) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	usage, messages := host.NewUsage(), int64(b.N)
	r := newLeadRun(b, messages)
	defer r.watch.Close()
	others := exec.CommandContext(b.Context(), os.Args[0])
	others.Env, others.Stderr = append(os.Environ(), fmt.Sprintf("%s=%v %d", emittersEnv, r.listener.Addr(), messages)), os.Stderr
	must.Do(b, others.Start())
	text, _, err := Pack(r.profile, nil)
	must.Do(b, err)
	must.Do(b, r.AwaitMembers(b.Context(), Task{Run: "run", Profile: text}))
	took := r.run(b, usage)
	for _, lost := range r.losses {
		b.Error(lost)
	}
	r.audit(b, messages)
	late := time.Duration(0)
	for _, m := range r.allMembers() {
		late = max(late, m.peakEventDelay)
	}
	r.Close()
	must.Do(b, others.Wait())
	b.ReportMetric(0, "ns/op") // the schedule's duration
	b.ReportMetric(float64(took.Nanoseconds())/1e3/float64(messages), "us/msg")
	b.ReportMetric(late.Seconds()*1e3, "ms")
	b.ReportMetric(peak(b)/1e6, "MB")
}

// leadRun is a lead with all the observers of a run without faults.
type leadRun struct {
	*Lead
	profile *profile.Profile
	plan    *topology.Plan
	heard   *ledger.Ledger
	watch   *monitor.Monitor
}

func newLeadRun(b *testing.B, messages int64) *leadRun {
	b.Helper()
	text := fmt.Sprintf("name: a\nload: {rate: %d, duration: %v}\n", time.Second/interval, time.Second+time.Duration(messages)*interval)
	r := &leadRun{profile: must.Get(profile.Parse(profile.Source{Data: []byte(text)}, nil))(b)}
	r.plan = must.Get(topology.Build(settings.Topology(r.profile)))(b)
	r.heard = ledger.New(r.plan.TierNames(), 0, 0)
	c := Config{
		Listen: "127.0.0.1:0", Token: token, Build: "this", Load: tellers, Work: tellers, Timeout: time.Minute, Clock: event.NewClock(),
		Logf: func(string, ...any) {},
	}
	r.Lead = must.Get(Listen(b.Context(), c))(b)
	r.watch = must.Get(monitor.New(monitor.Config{
		Profile: r.profile, Plan: r.plan, Base: c.Clock, Messages: r.heard, Instances: r.Metrics, Logf: c.Logf,
	}))(b)
	return r
}

// run returns the CPU time from the first message to the last event.
func (r *leadRun) run(b *testing.B, usage *host.Usage) time.Duration {
	b.Helper()
	work := r.Workers(WorkersConfig{
		Shares: make([]workergroup.WorkerConfig, tellers), Observer: event.Work{r.heard, r.watch.Latencies}, Links: r.watch.Links(), Breakers: r.watch.Breakers(),
	})
	publishing := must.Get(traffic.New(traffic.Config{
		Profile: r.profile, Run: "run", Base: r.cfg.Clock, Plan: r.plan, Remote: r.Publishers(r.plan, "", r.watch.Links()),
		Observers: func(own ...event.LoadObserver) event.LoadObserver {
			return append(event.Load{r.heard, r.watch.Latencies}, own...)
		},
	}))(b)
	must.Do(b, r.watch.Open(b.TempDir(), monitor.Sources{
		OutboxDepth: func() *float64 { return nil },
		Shape:       publishing.Shape(), Pool: func() postgres.PoolStats { return work.Status().Pool }, ObserveView: func(ledger.View) {}, ObserveDepth: func(time.Duration, int) {},
	}))
	defer r.watch.CloseFiles()

	ctx, stop := context.WithCancel(b.Context())
	var loading, working, watching sync.WaitGroup
	working.Go(func() { _ = work.Run(b.Context()) }) // never fails
	loading.Go(func() { publishing.Run(b.Context()) })
	start := time.Now()
	r.cfg.Clock.Restart(start, start)
	work.SyncClocks(ctx)
	watching.Go(func() { r.watch.Run(ctx) })
	before := usage.CPU()
	publishing.Begin()
	loading.Wait()
	work.Stop()
	working.Wait()
	took := usage.CPU() - before
	stop()
	watching.Wait()
	return took
}

// audit records each message's outcome, and computes the account.
func (r *leadRun) audit(b *testing.B, messages int64) {
	b.Helper()
	truth, parked := account.NewTruth(r.heard.Span()), int64(0)
	for seq := range messages {
		if seq%parkedEvery != 0 {
			truth.Claimed(seq)
		}
	}
	for seq := range messages {
		if seq%parkedEvery != 0 {
			truth.Effects(seq, 1, 0)
			continue
		}
		truth.Stored(seq, account.InParking)
		parked++
	}
	a := r.heard.Account(truth)
	must.Do(b, a.Balance())
	if a.Confirmed != messages || a.Applied != messages-parked || a.Parked != parked {
		b.Fatalf("of %d messages, of which %d were parked, the account is %+v", messages, parked, a)
	}
}

// peak returns this process's peak memory since host.NewUsage, in bytes. getrusage(2) would include
// the parent's.
func peak(b *testing.B) (kB float64) {
	b.Helper()
	status := must.Get(os.ReadFile("/proc/self/status"))(b)
	_, after, _ := strings.Cut(string(status), "VmHWM:")
	must.Get(fmt.Sscan(after, &kB))(b)
	return 1024 * kB
}
