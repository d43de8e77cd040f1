package drill

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
)

// This file decides which events of an order a drill sends. An order has one event for each entry of message.versions,
// so each version is a type of message. The load interleaves the events of several orders, which are called open. A
// round is all events of those orders: 10 open orders with 3 versions make a round of 30 messages.

const (
	// maxOpen keeps a round near a second, so that a fault meets every type of message.
	maxOpen = 10
	// usualMessages is the number of messages of the shortest drill, at usualRate.
	usualMessages = 120
)

// openOrdersFor returns the number of open orders with which a round fits into the shortest drill.
func openOrdersFor(versions int) int { return max(1, min(maxOpen, usualMessages/versions)) }

// openOrderCount returns load.aggregates.open for a profile with message.versions. It is the same in all drills, since they
// share reference runs.
func (l loadSizer) openOrderCount() int {
	return min(l.profile.Load.Aggregates.Open, openOrdersFor(len(l.profile.Message.Versions)))
}

// openOrdersSetting returns the setting that lets even a short drill send every type of message.
func (l loadSizer) openOrdersSetting() []profile.Set {
	if len(l.profile.Message.Versions) == 0 {
		return nil
	}
	return []profile.Set{drillSetting("load.aggregates.open", strconv.Itoa(l.openOrderCount()))}
}

// lowestRate returns the lowest rate at which a drill sends minMessages, and can make every type of
// message invalid in every way.
func (l loadSizer) lowestRate(duration time.Duration) float64 {
	types := len(l.profile.Message.Versions)
	if types == 0 {
		return minMessages / duration.Seconds()
	}
	spoiledOrders := len(l.poisonKinds()) * types // one for each kind of poison and type; see publish.Factory.SpoilsOrders
	rounds := (spoiledOrders + l.openOrderCount() - 1) / l.openOrderCount()
	messages := max(minMessages, rounds*l.openOrderCount()*types)
	return min(maxRate, math.Ceil(4*float64(messages)/duration.Seconds())/4) // a multiple of 0.25, which drillRate does not round down
}

// duplicateShare returns the share of messages that are sent twice. A short drill has about minAffected of each type.
func (l loadSizer) duplicateShare() float64 {
	const usual = 0.2
	types := float64(max(1, len(l.profile.Message.Versions)))
	return min(1, shareWithMinAffected(l.shortestDrillMessages()/types, usual))
}

// planReordering sends the last two events of each order in reverse. Without message.versions, an order has three. The
// load ends with a complete round, so a service that waits for a missing version gets every version.
func (s *Suite) planReordering() plan {
	types := s.Profile.Message.Versions
	versions := cmp.Or(len(types), 3)
	open := openOrdersFor(versions)
	messages := usualMessages - usualMessages%(open*versions)
	p := plan{duration: steadyDuration, rate: float64(messages) / steadyDuration.Seconds(), sets: []profile.Set{
		drillSetting("load.aggregates", fmt.Sprintf("{versions: %d, open: %d, reorder: true}", versions, open)),
	}}
	switch done := &s.Profile.Service.Done; {
	case done.Versions == "":
		p.skip = "spillway cannot check whether an older event overwrites a newer one: set service.done.versions to a query for each order's stored version"
		if len(types) > 0 {
			p.skip += ", which is the place of its newest message in message.versions, from 1"
		}
	case strings.Contains(done.Key, "{{order}}"):
		p.skip = "service.done.key has {{order}}, which the events of an order share: use {{seq}}"
	}
	return p
}
