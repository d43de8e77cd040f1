package diagnosis

import (
	"cmp"
	"slices"

	"spillway/internal/result"
)

// Summary returns the observed activity on the service's broker connections.
func (r *Recorder) Summary() *result.UserService {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.onWire {
		return &result.UserService{Observed: result.ObservedOutside}
	}
	s := &result.UserService{Observed: result.ObservedWire, Incomplete: r.missedReason}
	if !r.sawAllTraffic() {
		return s
	}
	s.Connections, s.Consumers, s.Publishes = countIf(true, r.connections), []result.ServiceConsumer{}, []result.ServicePublishes{}
	for _, q := range r.queues.used {
		s.Consumers = append(s.Consumers, q.counts)
	}
	for _, p := range r.routes.used {
		s.Publishes = append(s.Publishes, result.ServicePublishes{
			Exchange: p.exchange, RoutingKey: p.key, Published: p.published,
			Confirmed: countIf(p.confirming, p.confirmed), Nacked: countIf(p.confirming, p.nacked), Returned: countIf(p.mandatory, p.returned),
		})
	}
	slices.SortFunc(s.Consumers, func(a, b result.ServiceConsumer) int { return cmp.Compare(a.Queue, b.Queue) })
	slices.SortFunc(s.Publishes, func(a, b result.ServicePublishes) int {
		return cmp.Or(cmp.Compare(a.Exchange, b.Exchange), cmp.Compare(a.RoutingKey, b.RoutingKey))
	})
	return s
}

func countIf(known bool, n int64) *int64 {
	if !known {
		return nil
	}
	return &n
}
