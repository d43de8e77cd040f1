package standin

import (
	"net/http"
	"regexp"
	"sync"
	"time"
)

// A victim is a message whose calls take effect, but get no response. It loses its responses until the service's SDK
// has given up, so that the service has to retry by itself.
const (
	// maxLost is twice the three attempts that the SDKs of Stripe and AWS make by default, and below the
	// number of requeues that count as a loop.
	maxLost = 6
	// lossTimeout covers three retries after 2, 4 and 8 s.
	lossTimeout = 15 * time.Second
	// firstVictimTimeout is how long the fault waits for a call of a slow service.
	firstVictimTimeout = 30 * time.Second
	// maxVictims bounds the duration of the fault for a service with many URLs.
	maxVictims = 4
	// nextVictimTimeout is how long a service that one victim has held up gets to reach the next.
	nextVictimTimeout = time.Second
)

// losses decides which responses are lost: those to one message, the victim, for each endpoint.
type losses struct {
	mu            sync.Mutex // guards all below
	active        bool
	victims       map[string]*victim // by endpoint
	since, lastAt time.Time
	total         int64
}

type victim struct {
	seq   int64
	since time.Time
	lost  int
}

func (v *victim) hasLostEnough(now time.Time) bool {
	return v.lost == maxLost || now.Sub(v.since) > lossTimeout
}

// variableSegment matches the segments of a path that may be ids.
var variableSegment = regexp.MustCompile(`[^/]*\d[^/]*`)

// lose reports whether the response to a request about a message is lost.
func (l *losses) lose(r *http.Request, seq int64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.active {
		return false
	}
	endpoint := r.Method + " " + variableSegment.ReplaceAllString(r.URL.Path, "*")
	for taken, v := range l.victims {
		if (taken == endpoint) != (v.seq == seq) { // an endpoint has only one victim, and a victim only one endpoint
			return false
		}
	}
	if l.victims[endpoint] == nil && len(l.victims) < maxVictims {
		l.victims[endpoint] = &victim{seq: seq, since: now}
	}
	v := l.victims[endpoint]
	if v == nil || v.hasLostEnough(now) {
		return false
	}
	v.lost++
	l.total++
	l.lastAt = now
	return true
}

// LoseResponses starts to close connections after the effect of a request, and before its response.
func (d *Dependency) LoseResponses() {
	l := &d.losses
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active = true
	l.victims = map[string]*victim{}
	l.since = time.Now()
}

// EndLosses ends LoseResponses, unless a victim is still to lose some. It reports whether it did.
func (d *Dependency) EndLosses(now time.Time) bool {
	l := &d.losses
	l.mu.Lock()
	defer l.mu.Unlock()
	awaitsFirst := len(l.victims) == 0 && now.Sub(l.since) < firstVictimTimeout
	l.active = now.Sub(l.lastAt) < nextVictimTimeout || awaitsFirst
	for _, v := range l.victims {
		l.active = l.active || !v.hasLostEnough(now)
	}
	return !l.active
}

// LostResponses returns how many responses were lost.
func (d *Dependency) LostResponses() int64 {
	d.losses.mu.Lock()
	defer d.losses.mu.Unlock()
	return d.losses.total
}
