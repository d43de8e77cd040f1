package profile

import "testing"

func TestFaultsOfAService(t *testing.T) {
	t.Parallel()
	const service = sound + "message: {exchange: e, body: b.json}\nsetup: {definitions: d.json}\nservice: {queue: q, command: [x]}\nfaults: [{from: 0s, for: 1s, kind: "
	for _, fault := range []string{"service.lost-ack, times: 2, point: after-retry", "topology.binding-removed, binding: retry", "topology.parking-unavailable"} {
		parseText(t, service+fault+"}]\n")
	}
	refused(t, service, map[string]string{
		"service.lost-ack, point: before-commit}]\n": "does not support point before-commit",
		"topology.binding-removed}]\n":               "needs binding: retry",
		"topology.policy-removed}]\n":                "without a policy, remove it from setup.definitions",
	})
}
