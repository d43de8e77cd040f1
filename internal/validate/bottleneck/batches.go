package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// perCall returns the mean number of messages in a call of a built-in handler.
func (r *run) perCall() float64 {
	if r.result.Batches == nil {
		return 1
	}
	isOwn := func(class int) bool { return r.whole == nil || r.whole.profile.QueueByClass()[class] == r.item }
	return max(1, orZero(r.result.Batches.MeanSizeOf(isOwn)))
}

func (r *run) callRate() float64 { return r.attemptRate / r.perCall() }

// callWork returns the simulated work of a call of the mean size.
func (r *run) callWork() float64 {
	return r.profile.SimulatedWork() + r.perCall()*r.profile.Workers.Batch.PerMessage.Seconds()
}

// batching is how the batches of a run fill: those of workers.batch, or of inbox.batch.
type batching struct {
	key        string
	mean, size float64
	linger     float64
	filling    int    // the prefetch that lets them fill
	limitText  string // the setting that keeps them small; "" if none does
}

// batching returns nil if the run has no batches, or none was measured.
func (r *run) batching() *batching {
	w := &r.profile.Workers
	hasWaiting := r.meanReady >= 1
	if r.result.Batches != nil && r.result.Batches.MeanSize != nil {
		b := &batching{key: "workers.batch", mean: r.perCall(), size: float64(w.Batch.Size), linger: w.Batch.Linger.Seconds(), filling: w.Batch.Size * w.Concurrency}
		isPrefetchUsedUp := hasWaiting || b.mean >= saturated*float64(w.Prefetch)
		if w.Prefetch < b.filling && isPrefetchUsedUp && w.Ack != profile.AckAuto {
			b.limitText = fmt.Sprintf("the prefetch of %d", w.Prefetch)
		}
		return b
	}
	mean := r.result.Inbox.RowsPerCommit
	if r.profile.Inbox.Strategy != strategyBatch || mean == nil || r.profile.Service.Configured() {
		return nil
	}
	in := &r.profile.Inbox.Batch
	workers := newWorkerRun(r)
	b := &batching{key: "inbox.batch", mean: *mean, size: float64(in.Size), linger: in.Linger.Seconds()}
	b.filling = int(math.Ceil(b.size * float64(max(1, w.Processes)) / workers.activeWorkers())) // each handler waits for its batch
	if w.Concurrency < b.filling && workers.handlersFull() {
		b.limitText = fmt.Sprintf("the concurrency of %d", w.Concurrency)
	}
	return b
}

func (b *batching) isSmall() bool {
	const nearlyFull = 0.95
	if b == nil {
		return false
	}

	isHeldBelowFull := b.limitText != "" && b.mean < nearlyFull*b.size
	return b.mean < saturated*b.size || isHeldBelowFull
}

// batchesCanGrow reports whether busy handlers would take a higher rate in larger batches.
func (r *run) batchesCanGrow() bool {
	b := r.batching()
	hasRoom := b.isSmall() && b.limitText == ""
	return r.result.Batches != nil && hasRoom && !r.behind
}

// batchesSentence gives the mean size of the batches, and what keeps them small. It is "" without batches.
func (r *run) batchesSentence() string {
	if q := r.sufferingQueue(); q != nil {
		return q.batchesSentence()
	}
	b := r.batching()
	if b == nil {
		return ""
	}
	text := fmt.Sprintf("Batches have a mean of %s of %s messages", numberText(b.mean), numberText(b.size))
	if r.whole != nil {
		text += " in queue " + r.whole.profile.Topology.Queues[r.item].Name
	}
	switch {
	case !b.isSmall():
		return text + "."
	case b.limitText == "":
		return text + ": the rate keeps them small, with a linger of " + formatSeconds(b.linger) + "."
	case b.key == "inbox.batch":
		return fmt.Sprintf("%s: %s keeps them small, and a prefetch and concurrency of %d would fill them.", text, b.limitText, b.filling)
	default:
		return fmt.Sprintf("%s: %s keeps them small, and one of %d would fill them.", text, b.limitText, b.filling)
	}
}

// smallBatches applies if a setting keeps the batches small while messages wait, or if they mostly wait for the linger.
func smallBatches(r *workerRun) *finding {
	b := r.batching()
	if !b.isSmall() {
		return nil
	}
	f := &finding{names: []string{result.BottleneckSmallBatches}, causedByProfile: true}
	isOfInbox := b.key == "inbox.batch"
	switch lingering := orZero(r.result.Stages.Prefetch) + orZero(r.result.Stages.Pool); {
	case isOfInbox && min(b.linger, r.poolTime()) < dominant*r.serviceTime: // the handlers' time goes to something else
		return nil
	case b.limitText != "":
		f.evidence = fmt.Sprintf("Each batch waits up to %s for messages that cannot come%s.", formatSeconds(b.linger), r.whileWaitingText())
		f.advice = r.sizeForFullBatches(b)
	case min(b.linger, lingering) >= dominant*r.wait.consume && !r.handlersFull():
		f.evidence = fmt.Sprintf("Messages wait %s for their batch to fill.", formatSeconds(lingering))
		f.advice.text = "A shorter linger lowers the latency, but makes more calls."
		f.advice.addSetting(b.key+".linger", profileDuration(min(b.linger/4, minWait/2)))
	default:
		return nil
	}
	return f
}

// sizeForFullBatches advises the settings at which batches fill.
func (r *workerRun) sizeForFullBatches(b *batching) (a advice) {
	w := &r.profile.Workers
	if b.key == "inbox.batch" {
		a.raiseSetting("workers.concurrency", w.Concurrency, float64(b.filling))
		a.raiseSetting("workers.prefetch", w.Prefetch, float64(b.filling))
		return a
	}
	return r.sizeWorkers(r.serviceTime)
}

// fullCalls returns the rate of calls at the target rate, and the time of each, if batches are full. service is the time
// of a call of the mean size.
func (r *workerRun) fullCalls(service float64) (rate, seconds float64) {
	b := &r.profile.Workers.Batch
	if b.Size == 0 {
		return r.targetAttempts(), service
	}
	size := float64(b.Size)
	return r.targetAttempts() / size, service + max(0, size-r.perCall())*b.PerMessage.Seconds()
}
