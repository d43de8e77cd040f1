package profile

// This file sizes the handlers' pools of database connections, for runs and for plans.

// The keys of each worker's own pool, and of the pool that the workers of a process share.
const (
	ConnectionsKey = "workers.connections"
	PoolSizeKey    = "workers.pool_size"
)

// followPools lets workers.connections replace workers.pool_size, unless only the latter is overridden.
func (d *decoder) followPools(p *Profile) {
	if p.Workers.Connections == 0 || p.Workers.PoolSize == 0 {
		return
	}
	kept, dropped := ConnectionsKey, PoolSizeKey
	if d.overridden(PoolSizeKey) && !d.overridden(ConnectionsKey) {
		kept, dropped = dropped, kept
	}
	size := structFieldAt(p, dropped)
	p.Adjusted = append(p.Adjusted, Adjustment{Path: dropped, From: settingText(size), To: "0", Cause: kept, CauseValue: settingText(structFieldAt(p, kept))})
	size.SetZero()
}

// UsableConnections returns the most connections that the handlers of one worker can hold, if the shared pool has them.
func (w *Workers) UsableConnections() int {
	if w.Connections == 0 {
		return w.Concurrency
	}
	return min(w.Connections, w.Concurrency)
}

// HandlerConnections returns the maximum number of connections that the handlers of one process use.
func (p *Profile) HandlerConnections() int {
	if p.Workers.PoolSize > 0 {
		return p.Workers.PoolSize
	}
	if p.Inbox.Strategy == InboxBatch { // only the batch writers (lanes) use the database
		return p.Inbox.Batch.Lanes
	}

	processes := max(1, p.Workers.Processes)
	handlers := 0
	for _, w := range p.WorkersByQueue() {
		workersPerProcess := (max(w.Count, w.Scale.Max) + processes - 1) / processes // rounded up
		handlers += workersPerProcess * w.UsableConnections()
	}
	return handlers
}

// HasCappedPool reports whether the pool depends on the server's max_connections, as the default pool of
// topology.queues does.
func (p *Profile) HasCappedPool() bool {
	return len(p.Topology.Queues) > 0 && p.Workers.PoolSize == 0 && p.Workers.Connections == 0 && p.NeedsDatabase()
}

// PoolCap returns the workers.pool_size that keeps the default pool within half of a server's max_connections. It
// returns 0 if the pool needs no cap, or if maxConnections is 0, which means unknown.
func (p *Profile) PoolCap(maxConnections int) int {
	size := max(1, maxConnections/2/max(1, p.Workers.Processes))
	if maxConnections == 0 || !p.HasCappedPool() || p.HandlerConnections() <= size {
		return 0
	}
	return size
}
