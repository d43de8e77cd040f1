package profile

// This file sizes the handlers' pool of database connections, for runs and for plans.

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
		handlers += workersPerProcess * w.Concurrency
	}
	return handlers
}

// HasCappedPool reports whether the pool depends on the server's max_connections, as the default pool of
// topology.queues does.
func (p *Profile) HasCappedPool() bool {
	return len(p.Topology.Queues) > 0 && p.Workers.PoolSize == 0 && p.NeedsDatabase()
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
