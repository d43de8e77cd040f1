package profile

import "strings"

// unsupportedWithService returns why a fault is unsupported with a user's service and what to use
// instead, or "" if it is supported.
func (p *Profile) unsupportedWithService(f Fault) string {
	kind := f.Kind
	family, _, _ := strings.Cut(kind, ".")
	switch {
	case family == "workers":
		return "applies only to spillway's own workers; for your service, use service.kill, service.freeze or service.stop"
	case kind == FaultServiceLostAck && f.Point == PointBeforeCommit:
		return "does not support point before-commit, because the proxy cannot see commits; use after-commit or after-retry"
	case kind == FaultBindingRemoved && f.Binding != BindingRetry && !p.SendsRequests():
		return "needs binding: retry for a service of your own; without the binding of its work queue, the service would not notice the fault"
	case kind == FaultPolicyRemoved:
		return "applies only to spillway's built-in queues; to run your service without a policy, remove it from setup.definitions"
	case kind == FaultPoolSqueeze:
		return "applies only to the pool of spillway's own workers; give your service a smaller pool through service.env"
	case kind == FaultRowLock:
		return "locks a row in spillway's own tables; to block your service, use postgres.freeze"
	default:
		return ""
	}
}
