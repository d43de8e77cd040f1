package drillrun

import (
	"context"
	"errors"
	"fmt"
	"io"

	"spillway/internal/experiment"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/stack"
)

// ServerAccess says how drills reach their servers.
type ServerAccess struct {
	Acquire         experiment.AcquireFunc
	AcquireSilently experiment.AcquireFunc // for further lanes; it repeats no warning, and is safe for concurrent use
	AllowHosts      []string
	Flags           string // those with which a printed command reaches the same servers, each after a space
}

// sharedServers are the servers that drills share. They are replaced when a drill needs a larger
// cluster.
type sharedServers struct {
	start experiment.AcquireFunc
	log   io.Writer

	nodes   int // node count of the current broker; 0 if there is none
	current run.Servers
	stop    func() error // nil if there is nothing to stop
}

// acquire returns servers for a profile. The error wraps fault.ErrUnavailable if this machine
// cannot run the required cluster.
func (s *sharedServers) acquire(ctx context.Context, p *profile.Profile) (run.Servers, error) {
	if p.Topology.Nodes <= s.nodes {
		return s.current, nil
	}
	if err := s.release(); err != nil {
		return run.Servers{}, err
	}
	servers, stop, err := s.start(ctx, p, s.log)
	if errors.Is(err, stack.ErrNoCluster) {
		return servers, fmt.Errorf("%w: %w", fault.ErrUnavailable, err)
	}
	if err != nil {
		return servers, err
	}
	s.nodes = p.Topology.Nodes
	s.current = servers
	s.stop = stop
	return servers, nil
}

func (s *sharedServers) release() error {
	if s.stop == nil {
		return nil
	}
	stop := s.stop
	s.nodes = 0
	s.stop = nil
	return stop()
}

// OwnServers reports which of a profile's servers spillway has started, and so may stop.
func OwnServers(servers run.Servers, p *profile.Profile) (broker, database bool) {
	if servers.Control == nil {
		return false, false
	}
	versions := servers.Control.Versions()
	return versions[p.Broker] != "", versions[stack.PostgreSQL] != ""
}
