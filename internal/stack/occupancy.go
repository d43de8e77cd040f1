package stack

import (
	"context"
	"errors"
)

// Occupancy says which processes a stack's servers are, and how many runs use them.
type Occupancy struct {
	// PIDs has, by service, the supervisor of each running server (see child.Tree). Containers have none.
	PIDs map[string]int
	// Runs is the number of runs that have their turn, and Turns the number that have ever had one. Both are
	// 0 for containers.
	Runs, Turns int
}

var (
	errInContainers = errors.New("they run in containers")
	errShared       = errors.New("another run shared them")
)

// WatchAlone returns a function that gives the PIDs of Occupancy, for as long as one run has had the servers to itself since
// its first call. Otherwise its error says why not. It is not safe for concurrent use.
func WatchAlone(read func(context.Context) (Occupancy, error)) func(context.Context) (map[string]int, error) {
	var first *Occupancy
	return func(ctx context.Context) (map[string]int, error) {
		now, err := read(ctx)
		if first == nil {
			first = &now
		}

		switch {
		case err != nil:
			return nil, errSupervisorGone
		case len(first.PIDs) == 0:
			return nil, errInContainers
		case first.Runs != 1 || now.Turns != first.Turns:
			return nil, errShared
		default:
			return now.PIDs, nil
		}
	}
}

// Occupancy implements Control. Nobody else can attach to this stack.
func (s *Stack) Occupancy(ctx context.Context) (Occupancy, error) {
	services, err := s.Status(ctx)
	return Occupancy{PIDs: pidsOf(services), Runs: 1, Turns: 1}, err
}

// Occupancy implements Control. The processes of containers are not known.
func (*Compose) Occupancy(context.Context) (Occupancy, error) { return Occupancy{}, nil }

// Occupancy implements Control.
func (r *Remote) Occupancy(ctx context.Context) (Occupancy, error) {
	if r.state.Source == SourceCompose {
		return Occupancy{}, nil
	}
	state, err := r.State(ctx)
	return Occupancy{PIDs: pidsOf(state.Services), Runs: state.Runs, Turns: state.Turns}, err
}

func pidsOf(services []Status) map[string]int {
	pids := map[string]int{}
	for _, s := range services {
		if s.PID != 0 {
			pids[s.Service] = s.PID
		}
	}
	return pids
}

// ServicesOf returns the services that make up a server: its cluster nodes, or just itself.
func (a Addresses) ServicesOf(server string) (services []string) {
	for _, n := range a.NodesOf(server) {
		services = append(services, n.Service)
	}
	if services == nil {
		return []string{server}
	}
	return services
}
