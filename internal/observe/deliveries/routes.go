package deliveries

import (
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/diagnosis"
)

// routes counts the service's publishes of the run's messages, by route: an exchange and a routing
// key.
type routes struct {
	byAddress map[diagnosis.Address]*route
	used      []*route // indexed by id - 1
}

type route struct {
	diagnosis.Route
	id diagnosis.PlaceID

	published, confirmed, nacked, returned int64
	confirming, mandatory                  bool // set if any publish used publisher confirms, or the mandatory flag
	expiring                               bool // set if any publish had an expiration

	lastChannel channel
}

// count adds a publish or its response, and returns the route.
func (rs *routes) count(e *wiretap.Event) *route {
	r := rs.register(diagnosis.Address{Exchange: e.Exchange, Key: e.RoutingKey})
	switch e.Kind {
	case wiretap.Published:
		r.published++
		r.confirming = r.confirming || e.Confirming
		r.mandatory = r.mandatory || e.Mandatory
		r.NotMandatory = r.NotMandatory || !e.Mandatory
		r.expiring = r.expiring || e.Expiration > 0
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

func (rs *routes) register(a diagnosis.Address) *route {
	if r := rs.byAddress[a]; r != nil {
		return r
	}
	switch len(rs.used) {
	case diagnosis.MaxPlaces:
		return rs.used[diagnosis.MaxPlaces-1]
	case diagnosis.MaxPlaces - 1:
		a = diagnosis.Address{Exchange: otherPlaces, Key: otherPlaces}
	}
	r := &route{Route: diagnosis.Route{Address: a}, id: diagnosis.PlaceID(len(rs.used) + 1)}
	rs.byAddress[a] = r
	rs.used = append(rs.used, r)
	return r
}

// closed records the broker's reason for closing a publishing channel, such as a missing exchange.
func (rs *routes) closed(e *wiretap.Event) {
	if e.Kind != wiretap.ChannelFailed {
		return
	}
	for _, r := range rs.used {
		if r.lastChannel.closedBy(e) {
			r.Failure = e.Text
		}
	}
}
