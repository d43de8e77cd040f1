package run

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/sut"
)

// leaseServers waits until the run neither disturbs other runs on a shared stack nor is disturbed
// by them.
func leaseServers(ctx context.Context, o *Options) (release func(), err error) {
	if o.Servers.Shared == nil {
		return func() {}, nil
	}

	user := stack.User{Name: fmt.Sprintf("%s (run %s, pid %d)", profile.Printable(o.Profile.Name), o.RunID, os.Getpid()), Exclusive: disruptsServer(o.Profile)}
	release, err = o.Servers.Shared.Lease(ctx, user, func(ahead []stack.User) { o.Log(lifecycle.Notice, describeWait(user, ahead)) })
	if err != nil {
		return nil, sut.Errorf("wait for the running stack: %w", err)
	}
	return release, nil
}

// disruptsServer reports whether the memory limit or a fault of the profile affects all clients of a server.
func disruptsServer(p *profile.Profile) bool {
	return p.Topology.MemoryLimit > 0 || slices.ContainsFunc(profile.FaultKinds(), func(kind profile.FaultKind) bool {
		return kind.Server != "" && slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Kind == kind.Name })
	})
}

func describeWait(user stack.User, ahead []stack.User) string {
	var names []string
	for _, other := range ahead {
		names = append(names, other.Name)
	}
	if user.Exclusive {
		return "waiting: this run disrupts a server of the running stack, which is in use by " + strings.Join(names, ", ")
	}
	return "waiting: a server of the running stack is reserved for the faults of " + strings.Join(names, ", ")
}
