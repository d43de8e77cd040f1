package profile

import "strings"

// notForAUserService says why a fault cannot be had where the user's service works, and what to do instead; "" if it can.
func notForAUserService(kind string) string {
	family, _, _ := strings.Cut(kind, ".")
	switch {
	case family == "workers":
		return "breaks spillway's own workers; for your service there are service.kill, service.freeze and service.stop"
	case family == "topology":
		return "is for the queues that spillway makes up; leave a binding or a policy out of setup.definitions, and your service has to do without it for the whole run"
	case kind == FaultPoolSqueeze:
		return "takes connections from spillway's own workers; give your service a smaller pool by service.env"
	case kind == FaultRowLock:
		return "locks a row in spillway's own tables; to hold up your service, use postgres.freeze"
	default:
		return ""
	}
}
