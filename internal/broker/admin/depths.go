package admin

import "context"

// DepthsReader is a Namespace that reads the depths of many queues in parallel.
type DepthsReader interface {
	// Depths returns the depth of each queue, in order.
	Depths(ctx context.Context, queues []string) ([]Depth, error)
}

// ReadyCounts returns the number of ready messages in each queue, by name.
func ReadyCounts(ctx context.Context, ns Namespace, queues []string) (map[string]int, error) {
	ready := make(map[string]int, len(queues))
	if reader, isParallel := ns.(DepthsReader); isParallel {
		depths, err := reader.Depths(ctx, queues)
		if err != nil {
			return nil, err
		}
		for i, depth := range depths {
			ready[queues[i]] = depth.Ready
		}
		return ready, nil
	}

	for _, queue := range queues {
		depth, err := ns.Depth(ctx, queue)
		if err != nil {
			return nil, err
		}
		ready[queue] = depth.Ready
	}
	return ready, nil
}
