//go:build servers

package e2e

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// mixedClasses has one class that fails as workers.fail says, one that never does, and one without messages.
const mixedClasses = "load.classes=[{name: plain, share: 2}, {name: sound, service: {mean: 5ms}, fail: {}}, {name: none, share: 0}]"

// checkMixedClasses checks a run of mixedClasses in which workers.fail has parked messages.
func (r run) checkMixedClasses(t *testing.T) {
	t.Helper()
	r.checkClassesAddUp(t)
	plain, sound := r.Classes["plain"], r.Classes["sound"]
	if *sound.Messages.Applied != *sound.Messages.Offered || *sound.Messages.RetriesScheduled != 0 || *plain.Messages.Parked == 0 {
		t.Errorf("want failures only in plain:\n%s", r.stdout)
	}
	if sound.Latency.Service.Min < 0.005 || number(sound.RetryStorm.SmoothedPerSecond) != 0 {
		t.Errorf("sound has the service time %+v and the storm %v", sound.Latency.Service, number(sound.RetryStorm.SmoothedPerSecond))
	}
	if none, found := r.Classes["none"]; !found || none != nil {
		t.Errorf("a class without messages has %+v, want null", none)
	}
}

// checkClassesAddUp compares the classes with the totals, and with their columns of the series.
func (r run) checkClassesAddUp(t *testing.T) {
	t.Helper()
	ofClasses := func(path string) (values []float64) {
		for name, c := range r.Classes {
			if x, known, _ := r.Lookup(result.ClassPath(name, path)); known || c != nil {
				values = append(values, x)
			}
		}
		return values
	}
	for _, path := range []string{
		"messages.offered", "messages.confirmed", "messages.delivered", "messages.applied", "messages.parked", "messages.retries_scheduled",
		"latency_seconds.confirm.count", "latency_seconds.sojourn.count", "latency_seconds.service.count", "stages_seconds.messages",
	} {
		total, _, _ := r.Lookup(path)
		sum := 0.0
		for _, x := range ofClasses(path) {
			sum += x
		}
		if sum != total {
			t.Errorf("%s: the classes have %v, and the total is %v", path, ofClasses(path), total)
		}
	}
	const age = "oldest_age_seconds.unsettled.max"
	if total, _, _ := r.Lookup(age); slices.Max(ofClasses(age)) != total {
		t.Errorf("the classes have the ages %v, and the total is %v", ofClasses(age), total)
	}
	columns := must.Get(result.ReadSeries(r.dir))(t).Numbers
	for name, c := range r.Classes {
		if c != nil && math.Abs(slices.Max(columns[result.ClassPath(name, "oldest_unsettled_seconds")])-c.OldestAge.Unsettled.Max) > 1e-5 {
			t.Errorf("%s has the age %v, but the series %v", name, c.OldestAge.Unsettled.Max, columns[result.ClassPath(name, "oldest_unsettled_seconds")])
		}
	}
}

func failingMix(more ...string) []string {
	return short(set(append([]string{mixedClasses, "expect.parked=any", "workers.fail={transient: 0.2, permanent: 0.2}"}, more...)...)...)
}

func TestClasses_addUp(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"workers.processes=0", "workers.processes=2"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			runProfile(t, sharedServers(t).call(failingMix(setting)...), 0).checkMixedClasses(t)
		})
	}
}

// behindNewsletter has resets arrive for 1 s behind 3 s of other work.
func behindNewsletter(more ...string) []string {
	return slices.Concat([]string{"run", "priority"}, busy, fewQueues, set("load.rate=100", "load.duration=1s", "load.classes.1.backlog=480", "thresholds=[]"), set(more...))
}

func TestClasses_adviceLetsAClassOvertake(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings []string
		cause    string
	}{
		"no priorities":  {[]string{"load.classes.0.priority=null", "load.classes.1.priority=null"}, result.BottleneckOtherClasses},
		"large prefetch": {[]string{"workers.prefetch=200", "topology.queue_type=classic"}, result.BottleneckPrefetch},
		"low priority":   {[]string{"load.classes.0.priority=0"}, result.BottleneckStarved},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			// With this threshold, the advice is for the resets, whether it is simulated or not.
			args := behindNewsletter(append(c.settings, "thresholds=[reset.p50<400ms]")...)
			before := runOverloaded(t, s.call(args...), result.ExitMissed, func(r run) *result.Bottleneck { return r.Classes["reset"].Bottleneck })
			before.checkClassesAddUp(t)
			reset, newsletter := before.Classes["reset"], before.Classes["newsletter"]
			if reset.Bottleneck.Name != c.cause || !strings.Contains(before.stdout, "reset waited a mean") || len(reset.Bottleneck.Set) == 0 {
				t.Fatalf("want %s, got %+v:\n%s", c.cause, reset.Bottleneck, before.stdout)
			}
			if b := newsletter.Backlog; b.Messages != 480 || !(number(b.DrainSeconds) >= 3) || reset.Backlog != nil {
				t.Errorf("the newsletter drained %d in %v s; its handlers need 3 s", b.Messages, number(b.DrainSeconds))
			}
			if c.cause == result.BottleneckStarved {
				return
			}
			was, now := reset.Latency.Sojourn.P50, math.Inf(1)
			for runs := 0; runs < maxOverloadedRuns && now > was/2; runs++ { // a stall of the machine can only raise a latency
				after := runProfile(t, s.call(behindNewsletter(append(c.settings, reset.Bottleneck.Set...)...)...), 0)
				now = after.Classes["reset"].Latency.Sojourn.P50
			}
			if now > was/2 {
				t.Errorf("with %v, a reset takes %v s instead of %v s", reset.Bottleneck.Set, now, was)
			}
		})
	}
}

func TestClasses_aFaultHitsOne(t *testing.T) {
	t.Parallel()
	args := short(set("load.classes=[{name: hit}, {name: spared}, {name: none, share: 0}]", "expect.parked=any",
		"faults=[{kind: workers.fail, class: hit, from: 0s, for: 600ms, fail: {transient: 1}}]",
		"thresholds=[classes.spared.messages.retries_scheduled==0, classes.hit.messages.retries_scheduled>0, classes.none.messages.lost==0]")...)
	r := runProfile(t, sharedServers(t).call(args...), 5)
	if got := r.Thresholds; !got[0].OK || !got[1].OK || !got[2].Undecided {
		t.Errorf("want all met but the one without messages: %+v", got)
	}
	if class := r.Faults[0].Class; class != "hit" {
		t.Errorf("the fault has the class %q, want hit", class)
	}
}

func TestClasses_copiesKeepTheirPriority(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"direct", "outbox"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			r := runProfile(t, s.call(short(set("load.classes=[{name: high, priority: 9}, {name: low}]", "publish.mode="+mode,
				"workers.fail.transient=1", "retry.attempts=2", "thresholds=[messages.parked==0]")...)...), 3)
			defer s.discard(t, r.Run.ID)
			vhost := rabbit.VhostOf(r.Run.ID)
			// A quorum queue ranks a message without a priority as 4. So low comes after a marker of 1 only if it has kept its 0.
			want := strings.Repeat("9", int(*r.Classes["high"].Messages.Parked)) + "1" + strings.Repeat("0", int(*r.Classes["low"].Messages.Parked))
			channel := s.channel(t, vhost)
			awaitReady(t, channel, "inventory.orders.parking", len(want)-1)
			if end := spillway(t, s.call("redrive", r.dir, "--rate", "1000")); end.code != 0 {
				t.Fatal(end.output())
			}
			must.Do(t, channel.Publish("", "inventory.orders", false, false, amqp.Publishing{Priority: 1}))
			awaitReady(t, channel, "inventory.orders", len(want))
			var got strings.Builder
			for range len(want) {
				d, _, err := channel.Get("inventory.orders", true)
				must.Do(t, err)
				got.WriteString(strconv.Itoa(int(d.Priority)))
			}
			if got.String() != want {
				t.Errorf("after a retry, parking and a redrive, the priorities are\n%s, want\n%s", &got, want)
			}
		})
	}
}

func TestClasses_ofAService(t *testing.T) {
	t.Parallel()
	args, _ := shortExample(t)
	args = append(args, set("load.classes=[{name: created, priority: 9}, {name: changed, share: 0, backlog: 50}]", "message.headers={kind: '{{class}}'}")...)
	r := runProfile(t, sharedServers(t).call(append(args, busy...)...), 0)
	r.checkClassesAddUp(t)
	if c := r.Classes["changed"]; *c.Messages.Applied != 50 || c.Backlog.DrainSeconds == nil || c.Latency.Sojourn == nil || c.Latency.Service != nil {
		t.Errorf("class %+v:\n%s", c, r.stdout)
	}
}
