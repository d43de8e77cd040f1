package diagnosis

import (
	"fmt"

	"spillway/internal/observe/wiretap"
)

// routes counts the service's publishes of the run's messages, by route: an exchange and a routing
// key.
type routes struct {
	byAddress map[address]*route
	used      []*route // indexed by id - 1
}

type address struct{ exchange, key string }

func (a address) String() string {
	if a.exchange == "" {
		return fmt.Sprintf("routing key %q of the default exchange", a.key)
	}
	return fmt.Sprintf("exchange %q with routing key %q", a.exchange, a.key)
}

type route struct {
	address
	id placeID

	published, confirmed, nacked, returned int64
	confirming, mandatory                  bool // set if any publish used publisher confirms, or the mandatory flag
	notMandatory                           bool // set if any publish was not mandatory

	lastChannel channel
	failure     string // why the broker closed lastChannel
}

// count adds a publish or its response, and returns the route.
func (rs *routes) count(e *wiretap.Event) *route {
	r := rs.register(address{e.Exchange, e.RoutingKey})
	switch e.Kind {
	case wiretap.Published:
		r.published++
		r.confirming, r.mandatory, r.notMandatory = r.confirming || e.Confirming, r.mandatory || e.Mandatory, r.notMandatory || !e.Mandatory
		r.lastChannel = channelOf(e)
	case wiretap.Confirmed:
		r.confirmed++
	case wiretap.Nacked:
		r.nacked++
	default:
		r.returned++
	}
	return r
}

func (rs *routes) register(a address) *route {
	if r := rs.byAddress[a]; r != nil {
		return r
	}
	switch len(rs.used) {
	case maxPlaces:
		return rs.used[maxPlaces-1]
	case maxPlaces - 1:
		a = address{otherPlaces, otherPlaces}
	}
	r := &route{address: a, id: placeID(len(rs.used) + 1)}
	rs.byAddress[a], rs.used = r, append(rs.used, r)
	return r
}

// closed records the broker's reason for closing a publishing channel, such as a missing exchange.
func (rs *routes) closed(e *wiretap.Event) {
	if e.Kind != wiretap.ChannelFailed {
		return
	}
	for _, r := range rs.used {
		if r.lastChannel.closedBy(e) {
			r.failure = e.Text
		}
	}
}
