package bottleneck_test

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate/bottleneck"
)

// holds is a service that handles 50 of 100 msg/s with its prefetch full. It is seen to work on
// inProgress messages at once, and its fastest ack took that many seconds.
func holds(prefetch int, inProgress, fastest float64) change {
	return func(r *result.Result) {
		queued(1, float64(prefetch)/50)(r)
		onWire(prefetch)(r)
		u := r.Utilization
		u.Prefetch, u.UnackedMean, u.InProgressMean, u.FastestAckSeconds = new(1.0), new(float64(prefetch)), &inProgress, &fastest
		u.SessionsAtPeak, u.MainThread, r.Service.CPUCores = new(0.1), new(0.05), new(0.05)
		r.Work = &result.Work{Messages: 1000, StatementsPerMessage: new(1.0), Statements: []result.Statement{{Text: "insert into t values ($1)", Calls: 1000, Seconds: 0.1}}}
	}
}

func waits(kind, event string, sessions float64) change {
	return func(r *result.Result) {
		r.Utilization.DatabaseWaits = append(r.Utilization.DatabaseWaits, result.DatabaseWait{Type: kind, Event: event, Sessions: sessions})
	}
}

func idleInTransaction(sessions float64) change { return waits("Client", "ClientRead", sessions) }

func capped(r *result.Result) { r.Utilization.SessionsAtPeak = new(0.95) }

// runs adds a statement, with its calls and seconds per message.
func runs(text string, calls int64, seconds float64) change {
	return func(r *result.Result) {
		*r.Work.StatementsPerMessage += float64(calls)
		r.Work.Statements = append(r.Work.Statements, result.Statement{Text: text, Calls: 1000 * calls, Seconds: 1000 * seconds})
	}
}

func computes(cores, mainThread float64) change {
	return func(r *result.Result) { r.Service.CPUCores, r.Utilization.MainThread = &cores, &mainThread }
}

// acksAtOnce is a service that acks so many messages together, with these commits per message.
func acksAtOnce(batch, commits float64) change {
	return func(r *result.Result) { r.Utilization.AckBatchMean, r.Work.CommitsPerMessage = &batch, &commits }
}

// failsAfter is a service that retries so many of 1,000 deliveries, each after holding it for that many seconds.
func failsAfter(seconds float64, retries int64) change {
	return func(r *result.Result) {
		r.Messages.Delivered = 1000
		r.Service.Attempts = &result.ServiceAttempts{Retries: []result.ServiceRetry{{Messages: retries, MinHeldSeconds: seconds}}}
	}
}

func others(share float64) change {
	return func(r *result.Result) { r.Process.OthersShareOfMachine = &share }
}

func TestFind_service(t *testing.T) {
	t.Parallel()
	const query = "select price from prices where id = $1"
	advisory := []change{holds(16, 16, 0.03), waits("Lock", "advisory", 14.2), idleInTransaction(1)}
	outside := holds(40, 3, 0.08)
	for name, tt := range map[string]struct {
		changes []change
		want    string // the name, the candidates, and the settings
		says    string
		shared  bool
	}{
		"an advisory lock": {append([]change{advisory[0], runs("select pg_advisory_xact_lock($1)", 1, 0.28)}, advisory[1:]...), "lock",
			"14.2 of 15.2 busy database sessions wait for an advisory lock, in `select pg_advisory_xact_lock($1)`. Its prefetch is 16; no message waits in its buffer; the queue holds 250.", true},
		"a lock, on a busy machine":     {append([]change{others(0.9)}, advisory...), "lock", "", true},
		"a lock with many retries":      {append([]change{halfFail}, advisory...), "retries", "Fix the failures. More instances", true},
		"a table lock of two handlers":  {[]change{holds(8, 2, 0.03), idleInTransaction(1), waits("Lock", "relation", 0.94)}, "lock", "a table lock", true},
		"a lock of another kind":        {[]change{holds(8, 8, 0.03), waits("Lock", "object", 7)}, "lock", "a lock of type object", true},
		"a row lock":                    {[]change{holds(16, 16, 0.03), waits("Lock", "tuple", 13), waits("Lock", "advisory", 1)}, "row-lock", "a row lock", true},
		"a lock that some wait for":     {[]change{holds(10, 10, 0.1), idleInTransaction(3), waits("Lock", "tuple", 2.5), waits("CPU", "", 1)}, "unclear prefetch row-lock", "Shorten its transactions first", false},
		"a lock under a full main loop": {append(advisory[:3:3], computes(1, 1)), "unclear lock cpu", "", true},

		"a slow statement":       {[]change{holds(16, 3, 0.13), capped, waits("IO", "DataFileRead", 3), runs(query, 1, 0.058)}, "slow-statement", "`select … from prices where id = $1` takes 58.1 ms per message. Its prefetch is 16; up to 13 messages", false},
		"it saturates":           {[]change{holds(8, 8, 0.05), waits("CPU", "", 8), runs(query, 1, 0.15)}, "slow-statement", "It saturates the database", true},
		"a statement in a loop":  {[]change{holds(8, 2, 0.04), idleInTransaction(1.6), waits("CPU", "", 0.4), runs(query, 300, 0.003), computes(0.9, 0.5)}, "slow-statement", "runs 300 times per message", false},
		"a loop that is no cost": {[]change{outside, runs(query, 20, 0.001)}, "concurrency service.count=3", "", false},
		"no pg_stat_statements": {[]change{holds(16, 3, 0.06), waits("Timeout", "PgSleep", 3), func(r *result.Result) { r.Work = nil }},
			"unclear slow-statement database", "Load pg_stat_statements", false},
		"a saturated database": {[]change{holds(16, 16, 0.002), waits("CPU", "", 15)}, "database", "do not help", true},

		"an open transaction, after a cold start": {[]change{holds(64, 2, 0.143), capped, idleInTransaction(1.94)}, "open-transaction", "check its pool, handlers and prefetch", false},
		"a full pool beside longer work":          {[]change{holds(64, 12, 0.2), capped, idleInTransaction(2)}, "unclear concurrency pool service.count=3", "may be its whole pool", false},
		"a full pool behind a full prefetch":      {[]change{holds(10, 9, 0.2), capped, idleInTransaction(2)}, "unclear prefetch pool", "", false},
		"a cold start hides the transaction":      {[]change{holds(16, 2, 0.1), idleInTransaction(1.4)}, "unclear open-transaction concurrency", "even the fastest message took 100 ms", false},
		"a cold JVM":                              {[]change{holds(50, 4, 0.838), waits("Timeout", "PgSleep", 3.28), runs(query, 1, 0.064), func(r *result.Result) { r.Utilization.SessionsAtPeak = new(0.68) }}, "slow-statement", "", false},

		"an event loop":              {[]change{holds(10, 10, 0.15), idleInTransaction(8), computes(0.3, 0.99), others(0.8)}, "cpu", "a main thread is busy 99 %", false},
		"a loop that waits its turn": {[]change{outside, computes(0.1, 0.85), others(0.9)}, "unclear concurrency cpu", "", false},
		"one thread, and idle CPUs":  {[]change{holds(16, 1, 0.021), computes(0.98, 0)}, "cpu service.count=3", "19.6 ms of CPU time per message", false},
		"threads on all CPUs":        {[]change{holds(64, 32, 0.08), computes(3.8, 0)}, "cpu", "", false},
		"one CPU, and long waits":    {[]change{holds(64, 20, 0.4), computes(1, 0)}, "unclear concurrency cpu", "only if it has CPU to spare", false},
		"perhaps starved by others":  {[]change{holds(16, 1, 0.1), computes(0.3, 0), others(0.76)}, "unclear concurrency cpu", "other programs use 76 %", false},
		"quick work, on a busy host": {[]change{holds(40, 3, 0.002), others(0.8)}, "unclear concurrency service.count=3", "may be the real cause", false},

		"a batch that the prefetch ends":   {[]change{holds(20, 1, 0.05), acksAtOnce(20, 0.05)}, "prefetch", "commits and acks 20 messages at once, every 400 ms", false},
		"a batch below the prefetch":       {[]change{holds(100, 1, 0.05), acksAtOnce(10, 0.1)}, "concurrency service.count=3", "", false},
		"only the acks are batched":        {[]change{holds(20, 1, 0.05), acksAtOnce(20, 1)}, "unclear concurrency prefetch service.count=3", "", false},
		"a pool that starves":              {[]change{holds(20, 20, 0.1), capped, idleInTransaction(5), failsAfter(2, 300)}, "pool", "more prefetch makes it worse", false},
		"a pool that cannot be seen":       {[]change{holds(20, 20, 0.1), failsAfter(2, 300)}, "unclear pool retries", "More prefetch may make it worse", false},
		"a sleep before a few retries":     {[]change{holds(8, 7.4, 0.018), failsAfter(2, 60)}, "prefetch", "6 % of the attempts that hold their message for 2.00 s", false},
		"no buffer, and no other evidence": {[]change{holds(0, 1, 0.02), func(r *result.Result) { r.Utilization.UnackedMean = new(1.0) }}, "unclear concurrency service.count=3", "may be concurrency", false},

		"a prefetch of 1":              {[]change{holds(1, 1, 0.018)}, "prefetch", "Try a prefetch of 3 in the service, with as many handlers.", false},
		"equal times, or a cold start": {[]change{holds(10, 2, 0.19)}, "unclear concurrency prefetch service.count=3", "Try a prefetch of 29", false},
		"handlers that vary":           {[]change{holds(8, 7.4, 0.018)}, "prefetch", "", false},
		"a buffer beyond the timeout":  {[]change{holds(100, 1, 0.08), finding(result.CodeConsumerTimeout), finding(result.CodeDisconnected)}, "prefetch", "It is too high", false},
		"a handler beyond it":          {[]change{holds(4, 4, 0.08), finding(result.CodeConsumerTimeout)}, "unclear", "raise the timeout", false},
		"work outside":                 {[]change{outside, others(0.8)}, "concurrency service.count=3", "at least 60.0 ms, and perhaps 80.0 ms, 100 % outside the database. Its prefetch is 40; up to 37 messages wait in its buffer", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, p := resultOf(tt.changes), profileOf(t, ownService)
			b := bottleneck.Find(r, p)
			got := strings.Join(append(append([]string{b.Name}, b.Candidates...), b.Set...), " ")
			if got != tt.want || !strings.Contains(b.String(), tt.says) {
				t.Errorf("got %q, want %q with the words %q:\n%s", got, tt.want, tt.says, b)
			}
			r.Bottleneck = b
			if limit := describe.SharedLimit(r); (limit != "") != tt.shared || (tt.shared && (strings.Contains(b.Advice, "Try") || strings.Contains(b.Advice, "add capacity"))) {
				t.Errorf("the shared limit is %q, and the advice %q", limit, b.Advice)
			}
			checkWithoutEachMeasure(t, r, p)
		})
	}
}

func TestFind_serviceHoards(t *testing.T) {
	t.Parallel()
	for inProgress, want := range map[float64]string{1.2: result.BottleneckPrefetch, 3.9: result.BottleneckNone} { // of 4 instances
		r := resultOf([]change{holds(100, inProgress, 0.011), func(r *result.Result) {
			r.Findings, r.Rates.Applied, r.Stages.Ready, r.Stages.Unseen = nil, new(100.0), new(0.0), new(0.3)
			r.Utilization.ReadyMean, r.Utilization.Prefetch, r.Utilization.UnackedMean = new(0.0), new(0.075), new(30.0)
		}})
		if b := bottleneck.Find(r, profileOf(t, ownService+" service.count=4")); b.Name != want || (b.Identified() && !strings.Contains(b.Advice, "Lower its prefetch")) {
			t.Errorf("with %v in progress, want %s: %s", inProgress, want, b)
		}
	}
}

func TestFind_serviceWhoseEffectsAreNotSeen(t *testing.T) {
	t.Parallel()
	for settled, want := range map[*float64]string{
		new(18.9): "The service settles 18.9 msg/s.",
		nil:       "Messages wait for the consumers, whose rate was not observed.",
	} {
		r := resultOf([]change{holds(40, 1, 0.05)})
		r.Rates.Applied = nil
		r.Inbox.ClaimsPerSecond = nil
		r.Rates.Settled = settled
		r.Stages = &result.Stages{}
		b := bottleneck.Find(r, profileOf(t, ownService))
		if !strings.Contains(b.Evidence, want) || strings.Contains(b.Evidence, "deliveries were not observed") || !strings.HasPrefix(b.Advice, "Set service.done") {
			t.Errorf("got %s, want %q and the advice to set service.done", b, want)
		}
	}
}

func dependencyBusy(share float64) change {
	return func(r *result.Result) { r.Utilization.DependencySlots = &share }
}

// The service handles 50 of 100 msg/s, so the advice is sized for 2.86 times its rate.
func TestFind_serviceBehindALimit(t *testing.T) {
	t.Parallel()
	const (
		dependency = ownService + " service.dependency.slots=6 service.dependency.time=100ms service.env.API={{dependency}}"
		kafka      = "broker=kafka service.command=[app] service.queue=work message.body=body.json"
	)
	outside := holds(40, 3, 0.08)
	for name, tt := range map[string]struct {
		profile string
		changes []change
		want    string // the name and the settings
		says    string
	}{
		"a full dependency":      {dependency, []change{outside, dependencyBusy(0.83), others(0.9)}, "concurrency", "The dependency is full: it serves at most 60 calls/s"},
		"behind a full prefetch": {dependency, []change{holds(8, 7.4, 0.018), dependencyBusy(0.99)}, "concurrency", "60 calls/s are the limit, for any number"},
		"filled by retries":      {dependency, []change{holds(20, 20, 0.1), failsAfter(0.5, 900), dependencyBusy(1)}, "concurrency", "make fewer calls at once"},
		"half full":              {dependency, []change{outside, dependencyBusy(0.5)}, "concurrency service.count=2", "allow at most about 100 msg/s"},
		"half full, by prefetch": {dependency, []change{holds(1, 1, 0.018), dependencyBusy(0.5)}, "prefetch", "Try a prefetch of 2 "},
		"nearly idle":            {dependency, []change{outside, dependencyBusy(0.1)}, "concurrency service.count=3", "shared dependency. Try"},
		"never called":           {dependency, []change{outside, dependencyBusy(0)}, "concurrency service.count=3", "shared dependency. Try"},

		"enough partitions":        {kafka + " kafka.partitions=6", []change{outside}, "concurrency service.count=3", "shared dependency. Try"},
		"an uneven assignment":     {kafka + " kafka.partitions=4", []change{outside}, "concurrency service.count=4", ""},
		"too few partitions":       {kafka + " kafka.partitions=2", []change{outside}, "concurrency kafka.partitions=3 service.count=3", "takes 3 partitions, and the topic has 2"},
		"idle instances":           {kafka + " kafka.partitions=6 service.count=12", []change{outside}, "concurrency kafka.partitions=18 service.count=18", "Only 6 of its 12 instances"},
		"enough idle instances":    {kafka + " kafka.partitions=2 service.count=12", []change{outside}, "concurrency kafka.partitions=12", "takes 6 partitions"},
		"a partition per instance": {kafka, []change{outside}, "concurrency service.count=3", "takes 3 partitions."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := resultOf(tt.changes)
			p := profileOf(t, tt.profile)
			b := bottleneck.Find(r, p)
			got := strings.Join(append([]string{b.Name}, b.Set...), " ")
			if got != tt.want || !strings.Contains(b.String(), tt.says) {
				t.Errorf("got %q, want %q with the words %q:\n%s", got, tt.want, tt.says, b)
			}
			checkWithoutEachMeasure(t, r, p)
		})
	}
}
