package profile

import "strings"

// notForAUserService says why a fault cannot be had where the user's service works, and what to do instead; "" if it can.
func notForAUserService(f Fault) string {
	kind := f.Kind
	family, _, _ := strings.Cut(kind, ".")
	switch {
	case family == "workers":
		return "breaks spillway's own workers; for your service there are service.kill, service.freeze and service.stop"
	case kind == FaultServiceLostAck && f.Point == PointBeforeCommit:
		return "has no point before-commit, since the wire does not show commits; use after-commit or after-retry"
	case kind == FaultBindingRemoved && f.Binding != BindingRetry:
		return "needs binding: retry for a service of your own; without the binding of its work queue, the service would not notice the fault"
	case kind == FaultPolicyRemoved:
		return "is for the queues that spillway makes up; leave the policy out of setup.definitions, and your service has to do without it for the whole run"
	case kind == FaultPoolSqueeze:
		return "takes connections from spillway's own workers; give your service a smaller pool by service.env"
	case kind == FaultRowLock:
		return "locks a row in spillway's own tables; to hold up your service, use postgres.freeze"
	default:
		return ""
	}
}
