package userservice

import (
	"net/url"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/completion"
	"spillway/internal/profile"
)

// startCounting starts to count deliveries on a broker without a wire observer. It may point address at a proxy.
func (u *System) startCounting(address *url.URL) (err error) {
	if u.Profile.Service.Observe == profile.ObserveOutside {
		address = nil
	}
	if namespace, can := u.Namespace.(admin.Counting); can && !u.Unobserved {
		u.counter, err = namespace.CountDeliveries(address)
	}
	return err
}

// addCounted adds the part that reports those deliveries.
func (u *System) addCounted() {
	if w := &u.wiring; u.counter != nil {
		u.counted.Store(completion.NewCounted(completion.CountedConfig{Counter: u.counter, Base: w.Clock, Counts: w.Messages.Counts, Observer: w.Observer()}))
		w.Add(u.counted.Load())
	}
}

// countsDeliveries reports whether the broker's count of deliveries is complete so far.
func (u *System) countsDeliveries() bool {
	counted := u.counted.Load()
	return u.counter != nil && (counted == nil || counted.Complete())
}
