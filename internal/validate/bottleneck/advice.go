package bottleneck

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
)

// advice is the suggested fix for a finding.
type advice struct {
	text string   // complete sentences; may be empty
	set  []string // profile settings, as key=value
}

// addSetting advises setting a profile key to a value.
func (a *advice) addSetting(key string, value any) {
	a.set = append(a.set, fmt.Sprintf("%s=%v", key, value))
}

// raiseSetting advises raising a profile key to the needed value, rounded up and capped at the key's
// maximum, unless the current value is enough. It returns the resulting value.
func (a *advice) raiseSetting(key string, current int, need float64) int {
	field, _ := profile.FieldAt(key)
	n := int(min(math.Ceil(finiteOrZero(need)), field.Range.High))
	if n <= current {
		return current
	}
	a.addSetting(key, n)
	return n
}

// textWithSettings returns the advice text, followed by the given settings.
func (a *advice) textWithSettings(p *profile.Profile, set []string) string {
	if len(set) == 0 {
		return a.text
	}
	return joinSentences(a.text, "Try "+p.WithItemNames(strings.Join(set, " "))+".")
}

// targetRate returns the message rate that advice is sized for: the offered rate with headroom. A
// closed-loop load, a backlog or a peak uses all available capacity, so there the advice at least doubles the
// achieved rate.
func (r *run) targetRate() float64 {
	switch {
	case r.profile.Load.Closed():
		return 2 * r.finishedRate
	case r.profile.Load.TotalBacklog() > 0, r.isWhileWaiting:
		return max(2*r.finishedRate, r.offeredRate/targetUtilization)
	}
	return r.offeredRate / targetUtilization
}

// targetAttempts returns the attempts per second at the target rate, retries included.
func (r *run) targetAttempts() float64 { return r.targetRate() / (1 - r.retriedShare) }

// sizeWorkers advises raising every worker limit that is too low for the target rate, given the service
// time of an attempt in seconds. Raising only the bottleneck would often just move it to the next
// limit.
func (r *workerRun) sizeWorkers(service float64) advice {
	return r.sizeWorkersWith(service, finiteOrZero(r.roundTrip)+r.profile.Workers.AckInterval.Seconds())
}

// sizeWorkersWith applies Little's law to each limit: slots = rate x holding time. A prefetch slot is held
// for the service time plus the transit time, which runs from the end of a handler to the slot's
// next delivery. Both are in seconds.
func (r *workerRun) sizeWorkersWith(service, transit float64) (a advice) {
	w := &r.profile.Workers
	workers := r.activeWorkers()
	if math.IsNaN(service) { // no attempt has finished
		service = r.callWork()
	}
	rate, service := r.fullCalls(service)
	if room := r.quotaRoom(); rate > room {
		rate = room
		a.addSetting("workers.rate_limit", room)
	} else if w.RateLimit > 0 {
		a.raiseSetting("workers.rate_limit", int(w.RateLimit), rate)
	}

	concurrency := w.Concurrency
	if w.Polls() {
		workers = r.addPollingWorkers(&a, rate)
	} else {
		if workers < float64(w.Count) {
			workers = float64(a.raiseSetting("kafka.partitions", r.profile.Kafka.Partitions, float64(w.Count)))
		}
		concurrency = a.raiseSetting("workers.concurrency", w.Concurrency, rate*service/workers)
		a.raiseSetting("workers.prefetch", w.Prefetch, max(float64(concurrency), rate*(service+transit)/workers)*float64(max(1, w.Batch.Size)))
	}

	if r.profile.NeedsDatabase() && r.profile.Inbox.Strategy != strategyBatch {
		r.sizePools(&a, rate*min(r.databaseTime(), service), workers, concurrency)
	}
	return a
}

// sizePools advises pools that have the needed connections in all, within connectionLimit. Each worker gets its own,
// unless the workers differ or are too many for that.
func (r *workerRun) sizePools(a *advice, needed, workers float64, concurrency int) {
	w := &r.profile.Workers
	processes := float64(max(1, w.Processes))
	limit := r.connectionLimit()
	mostPerWorker := math.Floor(limit / workers)
	switch {
	case w.Connections > 0:
		a.raiseSetting(profile.ConnectionsKey, w.Connections, min(needed/workers, mostPerWorker))
		return
	case w.PoolSize > 0 && min(needed, limit) > float64(w.PoolSize)*processes:
		needed = min(needed, limit)
	case w.PoolSize == 0 && workers*float64(concurrency) > max(limit, float64(r.profile.TotalHandlers())): // each handler would have a connection
		needed = limit
	default:
		return
	}

	own := min(math.Ceil(needed/workers), mostPerWorker)
	if hasItems := r.whole != nil || len(r.profile.Topology.Queues) > 0; hasItems || own*workers <= float64(w.PoolSize)*processes {
		a.raiseSetting(profile.PoolSizeKey, w.PoolSize, min(needed/processes, max(1, math.Floor(limit/processes))))
	} else {
		a.addSetting(profile.ConnectionsKey, int(own))
	}
}

// connectionLimit returns how many database connections advice may use: half of max_connections,
// because the server has other clients.
func (r *workerRun) connectionLimit() float64 {
	n, err := strconv.Atoi(r.result.Environment.Postgres.Settings["max_connections"])
	if err != nil {
		n = 100 // PostgreSQL's default
	}
	return float64(n / 2)
}

func (r *workerRun) lowerPrefetch(n int) (a advice) {
	a.addSetting(r.profile.Workers.PrefetchKey(), n)
	if r.profile.Workers.AckBatch > n {
		a.addSetting("workers.ack_batch", n)
	}
	return a
}

// validOrNone returns the settings, or none if they fail the profile's validation.
func (r *run) validOrNone(set []string) []string {
	if len(set) == 0 || r.profileWith(set...) == nil {
		return []string{}
	}
	return set
}

// validChanges returns the settings that change a value, or none if they fail the profile's validation.
func (r *run) validChanges(set []string) []string {
	if len(set) == 0 {
		return []string{}
	}
	changed := r.profileWith(set...)
	if changed == nil {
		return []string{}
	}

	present := cmp.Or(r.whole, r).profile
	return slices.DeleteFunc(slices.Clone(set), func(one string) bool {
		key, _, _ := strings.Cut(one, "=")
		value := changed.TextAt(key)
		return value != "" && value == present.TextAt(key) // a section has no text
	})
}

// profileWith returns the whole run's profile with these settings, or nil if it is invalid.
func (r *run) profileWith(set ...string) *profile.Profile {
	var sets []profile.Set
	for _, text := range set {
		key, value, _ := strings.Cut(text, "=")
		sets = append(sets, profile.Set{Path: key, Value: value})
	}

	p, err := profile.Parse(profile.Source{Data: profile.MarshalWithSecrets(cmp.Or(r.whole, r).profile)}, sets)
	if err != nil {
		return nil
	}
	return p
}

// profileDuration formats seconds as in a profile, rounded up to a millisecond.
func profileDuration(seconds float64) string {
	return (time.Duration(math.Ceil(seconds*1000)) * time.Millisecond).String()
}
