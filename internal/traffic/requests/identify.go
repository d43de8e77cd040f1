package requests

import (
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/orders"
)

// This file finds the requests that an event names, and the route that it takes.

var (
	hashSeed = maphash.MakeSeed()

	errExpands = fmt.Errorf("a compressed event expands to more than %d MiB, so it was not searched for its request; send less in a test", attribution.MaxExpanded>>20)
	errBatchID = errors.New("service.done returns the id of an event that has several orders; let it return the id of each request")
)

// hashOf returns the hash of an id, which is 0 only for none.
func hashOf(id string) uint32 {
	if id == "" {
		return 0
	}
	return uint32(maphash.String(hashSeed, id)) | 1
}

// Identify implements wiretap.Config.Identify. Of several requests, it returns the last.
func (t *Tracker) Identify(c *envelope.Content) (seq int64, o wiretap.Origin) {
	plain := *c
	named := []int64(nil)
	var expands, partsExpand bool
	plain.Body, expands = attribution.Decompress(c.Body, attribution.MaxExpanded)
	o.EventID = strings.Clone(plain.At(&t.idAt))
	o.Body = uint32(maphash.Bytes(hashSeed, plain.Body))
	if t.keyAt != nil {
		o.Key = strings.Clone(plain.At(t.keyAt))
	} else if !expands {
		named, partsExpand = t.names.FindEncoded(plain.Text())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if expands || partsExpand {
		t.unreadable = errExpands
	}
	if c.Published && t.began.IsZero() && len(t.observations) < maxObservations {
		t.observations = append(t.observations, observation{Route{c.Exchange, c.RoutingKey}, o, slices.Clone(named), time.Now()})
	}
	seq = envelope.NoSeq
	o.Unnamed = len(named) == 0 && o.Key == ""
	for _, next := range named {
		if t.at(next) != nil && seq != envelope.NoSeq {
			o.Others += strconv.FormatInt(seq, 10) + " "
		}
		if t.at(next) != nil {
			seq = next
		}
	}
	return seq, o
}

// othersOf yields the earlier requests that an event names.
func othersOf(o *wiretap.Origin) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for text := range strings.FieldsSeq(o.Others) {
			if seq, _ := strconv.ParseInt(text, 10, 64); !yield(seq) { // Identify has written it
				return
			}
		}
	}
}

// StoredID implements admin.Identifier: it returns the id of the request that a message in a queue names.
func (t *Tracker) StoredID(c *envelope.Content) string {
	seq, origin := t.Identify(c)
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.known[origin.Key]; ok {
		seq = known
	} else if origin.Key != "" {
		t.stored[origin.Key] = true
	}
	if t.at(seq) == nil {
		return ""
	}
	t.at(seq).arrive(&origin)
	for other := range othersOf(&origin) {
		t.at(other).arrive(&origin)
		t.at(other).Found = true
	}
	return envelope.Identity{Run: t.cfg.Run, Seq: seq}.MessageID(time.Time{})
}

// OfEvent returns the request whose event has an id, or envelope.NoSeq.
func (t *Tracker) OfEvent(id string) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.batchIDs[id] {
		t.unreadable = errBatchID
	}
	if seq, ok := t.byEventID[id]; ok {
		return seq
	}
	if seq, ok := t.known[id]; ok {
		return seq
	}
	return envelope.NoSeq
}

// Route is where a service publishes.
type Route struct{ Exchange, RoutingKey string }

// routes is where the routes lead.
type routes struct {
	route  func(exchange, key string) []string // the queues that a publish may reach; set before the load
	byKey  map[Route]*orders.Route             // caches route
	byName map[orders.Route]*orders.Route
}

// maxRoutes bounds the caches, for routing keys that contain an id.
const maxRoutes = 4096

func (t *Tracker) routeOf(r Route) *orders.Route {
	if known := t.byKey[r]; known != nil {
		return known
	}
	named := orders.Route{
		Name:    attribution.RouteName(r.Exchange, r.RoutingKey),
		ToQueue: slices.Contains(t.route(r.Exchange, r.RoutingKey), t.cfg.Profile.Service.Queue),
	}
	if t.byName[named] == nil && len(t.byName) >= maxRoutes {
		named.Name = "*"
	}
	if t.byName[named] == nil {
		t.byName[named] = &named
	}
	if len(t.byKey) < maxRoutes {
		t.byKey[r] = t.byName[named]
	}
	return t.byName[named]
}

// Routes returns the routes by which events have gone to the queue.
func (t *Tracker) Routes() (routes []Route) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for r, named := range t.byKey {
		if named.ToQueue {
			routes = append(routes, r)
		}
	}
	return routes
}
