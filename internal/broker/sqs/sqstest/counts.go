package sqstest

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
)

const inFlightAttribute = "ApproximateNumberOfMessagesNotVisible"

var countAttributes = []string{"ApproximateNumberOfMessages", inFlightAttribute, "ApproximateNumberOfMessagesDelayed"}

// queue holds the sampled counts of a queue that was created through the proxy.
type queue struct {
	created time.Time
	samples []sample // the oldest first; never empty
}

type sample struct {
	at     time.Time
	counts object
}

func (p *Proxy) trackQueue(url string) {
	zeros := object{}
	for _, name := range countAttributes {
		zeros[name] = "0"
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queues[url] = &queue{created: time.Now(), samples: []sample{{counts: zeros}}}
}

func (p *Proxy) untrackQueue(url string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.queues, url)
}

func (p *Proxy) isYoungerThan(url string, age time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.queues[url]
	return q != nil && time.Since(q.created) < age
}

const sampleEvery = 500 * time.Millisecond

// sampleCounts records the counts of all queues whenever Faults.Lag is set, until ctx ends.
func (p *Proxy) sampleCounts(ctx context.Context) {
	for tick := time.Tick(sampleEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		p.mu.Lock()
		lag, queues := p.faults.Lag, maps.Clone(p.queues)
		p.mu.Unlock()
		if lag == 0 {
			continue
		}
		for url, q := range queues {
			if counts := p.counts(ctx, url); counts != nil {
				p.mu.Lock()
				q.samples = append(q.samples[q.asOf(lag):], sample{time.Now(), counts})
				p.mu.Unlock()
			}
		}
	}
}

// asOf returns the index of the newest sample that is at least as old as lag, or else of the oldest.
func (q *queue) asOf(lag time.Duration) int {
	newer, _ := slices.BinarySearchFunc(q.samples, time.Now().Add(-lag), func(s sample, at time.Time) int { return s.at.Compare(at) })
	return max(0, newer-1)
}

// counts returns the exact counts of a queue; nil after an error.
func (p *Proxy) counts(ctx context.Context, url string) object {
	out, _ := p.forward(ctx, "GetQueueAttributes", object{"QueueUrl": url, "AttributeNames": countAttributes})
	counts, _ := out.body["Attributes"].(object)
	return counts
}

// delayCounts replaces the counts in a response with those sampled lag ago.
func (p *Proxy) delayCounts(url string, lag time.Duration, body object) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if attributes, ok := body["Attributes"].(object); ok && lag > 0 && p.queues[url] != nil {
		q := p.queues[url]
		maps.Copy(attributes, q.samples[q.asOf(lag)].counts)
		p.injected["Lag"]++
	}
}

// receive applies the in-flight limit. At the limit, a short poll of a standard queue fails with
// OverLimit, and every other poll is empty. Concurrent receives may exceed the limit by a batch
// each.
func (p *Proxy) receive(ctx context.Context, f *Faults, request object) (response, error) {
	if f.InFlight == 0 {
		return p.forward(ctx, "ReceiveMessage", request)
	}
	text, _ := p.counts(ctx, urlOf(request))[inFlightAttribute].(string)
	if inFlight, _ := strconv.Atoi(text); !p.inject("InFlight", inFlight >= f.InFlight) {
		return p.forward(ctx, "ReceiveMessage", request)
	}
	wait, _ := request["WaitTimeSeconds"].(float64)
	if wait == 0 && !isFIFO(request) {
		return failure(http.StatusForbidden, "OverLimit", "The maximum number of in flight messages is reached."), nil
	}
	select {
	case <-time.After(time.Duration(wait) * time.Second):
	case <-ctx.Done():
	}
	return response{http.StatusOK, object{}}, nil
}
