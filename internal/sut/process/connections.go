package process

import "slices"

// InstancesConnectedTo returns how many instances have a TCP connection to a port. Only Linux reports that.
func (s *Service) InstancesConnectedTo(port int) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.processes[:s.cfg.Count] { // the processes of Config.Also follow, and are no instances
		if p != nil && p.ConnectedTo([]int{port}) {
			n++
		}
	}
	return n
}

// ClientsOf returns, by local port, the name of the process that has each TCP connection to a port. The names are those
// of faults[].process. It lacks the connections of containers, and all except on Linux.
func (s *Service) ClientsOf(port int) map[int]string {
	s.mu.Lock()
	processes := slices.Clone(s.processes)
	s.mu.Unlock()

	names := map[int]string{}
	for i, p := range processes {
		if p == nil {
			continue
		}
		for _, local := range p.LocalPortsTo(port) {
			names[local] = s.slots[i].name
		}
	}
	return names
}
