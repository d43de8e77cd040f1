//go:build all

package e2e

import "testing"

func TestDualWrite_commitFirstLosesEvents(t *testing.T) {
	t.Parallel()
	r := runPublishMode(t, "db-first", "--set", "expect.shed=any", "--set", "expect.confirmed_shortage=any")
	p, m := r.Publish, r.Messages
	if *p.Orders != placed || *p.OrdersWithoutEvent == 0 || *p.OrdersWithoutEvent != m.Shed || *p.EventsWithoutOrder != 0 {
		t.Errorf("%d orders, %d without an event, %d shed, %d events without an order", *p.Orders, *p.OrdersWithoutEvent, m.Shed, *p.EventsWithoutOrder)
	}
	if m.Confirmed != placed-m.Shed || m.Applied != m.Confirmed {
		t.Errorf("confirmed %d, applied %d, shed %d of %d", m.Confirmed, m.Applied, m.Shed, placed)
	}
}

func TestDualWrite_publishFirstLosesOrders(t *testing.T) {
	t.Parallel()
	r := runPublishMode(t, "publish-first")
	p, m := r.Publish, r.Messages
	if *p.EventsWithoutOrder == 0 || *p.Orders+*p.EventsWithoutOrder != placed || *p.OrdersWithoutEvent != 0 || m.Applied != placed {
		t.Errorf("%d orders, %d events without one, %d orders without an event, %d applied", *p.Orders, *p.EventsWithoutOrder,
			*p.OrdersWithoutEvent, m.Applied)
	}
}

// TestLoad_shapeOffersExactCount runs parts of every kind, sizes and keys by distribution, into an
// inbox in batches.
func TestLoad_shapeOffersExactCount(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{env: s.env(), args: short(
		"-z", "2500ms", "--set", "load.warmup=0s", "-q", "64", "--set", "workers.concurrency=64",
		"--set", "load.shape=[{kind: ramp}, {kind: spike, level: 0.5, peak: 1.5}, {kind: steps, levels: [0.2, 0.6]}, {kind: sine}, {kind: flat, level: 0.1}]",
		"--set", "load.sizes={distribution: lognormal, median: 900}", "--set", "load.sku_draw={distribution: zipf, hot_share: 0.5}",
		"--set", "inbox.strategy=batch",
	)}, 0)
	r.noErrors(t)
	// Of the five half seconds: a ramp 0.5, a spike 0.5 + 0.2 x 1, steps 0.4, a whole sine 1, flat
	// 0.1, each times 100.
	const offered = 50 + 70 + 40 + 100 + 10
	m := r.Messages
	if m.Offered != offered || m.Applied != offered || m.DuplicateEffects+m.MissingEffects+m.Lost != 0 {
		t.Errorf("offered %d, applied %d, want %d: %+v", m.Offered, m.Applied, offered, m)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

// Some orders have a count that is out of range for the database.
func TestBatch_parksOnlyPoisonMessage(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{env: s.env(), args: append([]string{
		"run", "poison", "-r", "200", "-z", "1500ms", "--set", "load.warmup=0s", "--set", "thresholds=[]", "--set", "seed=11", "-q", "64",
		"--set", "workers.concurrency=64", "--set", "inbox.strategy=batch", "--set", "load.bad=[{kind: out-of-range, share: 0.05}]",
	}, fewQueues...)}, 0)
	r.noErrors(t)
	m := r.Messages
	if m.Parked == 0 || m.Parked != m.ParkedByReason["constraint"] || m.Applied+m.Parked != 300 || m.RetriesScheduled != 0 {
		t.Errorf("parked %d, of these for a constraint %d, applied %d of 300, %d retries", m.Parked, m.ParkedByReason["constraint"],
			m.Applied, m.RetriesScheduled)
	}
	s.checkCleanedUp(t, r.Run.ID)
}
