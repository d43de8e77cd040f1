//go:build all

package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/sqs/sqstest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// behindProxy returns the environment of a call whose SQS is ElasticMQ behind a proxy.
func behindProxy(t *testing.T, f sqstest.Faults) []string {
	t.Helper()
	_, uri := sqstest.Start(t, brokertest.SharedServerURI(t, "SPILLWAY_TEST_SQS"), f)
	return append(sharedServers(t).env(), "SPILLWAY_SQS="+uri)
}

// onSQS is a short run with a visibility timeout of 6 s.
func onSQS(sets ...string) []string {
	return short(append([]string{"--broker", "sqs"}, set(append([]string{"topology.tiers=[1s]", "workers.heartbeat=2s"}, sets...)...)...)...)
}

// countsStayZero is a lag that no test outlasts.
const countsStayZero = time.Hour

func TestSQS_killedWorkerLosesNothingWithStaleCounts(t *testing.T) {
	t.Parallel()
	env := behindProxy(t, sqstest.Faults{Lag: countsStayZero})
	args := slices.Concat([]string{"run", "steady", "--broker", "sqs", "-r", "50", "-z", "4s"}, set("load.warmup=0s", "thresholds=[]",
		"workers.processes=2", "topology.delivery_limit=-1", "inbox.strategy=transaction", "workers.concurrency=4", "workers.ack_batch=4",
		"faults=[{kind: workers.kill, point: before-commit, times: 1, from: 1s, for: 3s}]"))
	r := runProfile(t, call{args: args, env: env}, result.ExitPass)
	if m := r.Messages; m.Applied != m.Offered {
		t.Errorf("account %+v, want all applied", m)
	}
	if text := r.finding(t, "adapted"); !strings.Contains(text, "workers.heartbeat=2s") || !strings.Contains(r.stderr, "steady adapted to sqs: workers.heartbeat=2s") {
		t.Errorf("the adaptation is not reported: %s\n%s", text, r.output())
	}
}

func TestSQS_detectsLossAmongDuplicates(t *testing.T) {
	t.Parallel()
	env := behindProxy(t, sqstest.Faults{Lag: countsStayZero, Drop: 5, Duplicate: 0.2})
	r := runProfile(t, call{args: onSQS("workers.fail.transient=0.5", "retry.attempts=50", "drain.timeout=2s", "expect.queued=any"), env: env}, result.ExitBroken)
	// A dropped retry is no loss if its message was stored twice.
	if m := r.Messages; m.Lost == 0 || m.Lost > 5 || m.NotAudited != 0 || *m.OnlyCounted != 0 {
		t.Errorf("account %+v, want 1 to 5 lost", m)
	}
}

func TestSQS_redriveIgnoresStaleCounts(t *testing.T) {
	t.Parallel()
	env := behindProxy(t, sqstest.Faults{Lag: countsStayZero})
	args := append(onSQS("workers.fail.permanent=0.2", "expect.parked=any", "redrive={rate: 200, stop_share: 0}"), "--keep")
	r := runProfile(t, call{args: args, env: env}, result.ExitPass)
	defer removeSQSRun(t, r)
	if r.Redrive.Moved == 0 || r.Redrive.Moved != r.Redrive.Parked || r.Messages.Parked == 0 {
		t.Fatalf("the run's redrive: %+v; %d parked", r.Redrive, r.Messages.Parked)
	}
	end := spillway(t, call{args: []string{"redrive", r.dir}, env: env})
	// A message is parked twice if the server stalls for a visibility timeout.
	var moved, parked int64
	_, err := fmt.Sscanf(end.stdout, "%d of %d parked messages moved back", &moved, &parked)
	if end.code != 0 || err != nil || moved != parked || moved < r.Messages.Parked || moved > r.Messages.Parked+r.Messages.Redelivered {
		t.Errorf("want all %d moved back, and a copy for at most %d redeliveries:\n%s", r.Messages.Parked, r.Messages.Redelivered, end.output())
	}
}

// removeSQSRun deletes the queues and the schema of a kept run.
func removeSQSRun(t *testing.T, r run) {
	t.Helper()
	b := must.Get(drivers.Broker(drivers.Address{URIs: []string{brokertest.SharedServerURI(t, "SPILLWAY_TEST_SQS")}}))(t)
	defer b.Close()
	must.Do(t, b.Attach(admin.ScopeOf(r.Run.ID)).Remove(t.Context()))
	must.Get(sharedServers(t).connect(t).Exec(t.Context(), "DROP SCHEMA IF EXISTS "+pgx.Identifier{"spillway_" + r.Run.ID}.Sanitize()+" CASCADE"))(t)
}

func TestSQS_retriesThrottlingAndRedactsToken(t *testing.T) {
	t.Parallel()
	const token = "made-up/session+token=="
	key := filepath.Join(t.TempDir(), "key.json")
	must.Do(t, os.WriteFile(key, []byte(`{"AccessKeyId": "ASIAMADEUP", "SecretAccessKey": "made-up-secret", "SessionToken": "`+token+`"}`), 0o600))
	env := behindProxy(t, sqstest.Faults{Throttle: 0.2, FailEntries: 0.2, Token: token})
	r := runProfile(t, call{args: append(onSQS("workers.heartbeat=60s"), "--credentials", key), env: env}, result.ExitPass)
	if m := r.Messages; m.Applied != m.Offered || m.Redelivered != 0 || m.Overlaps != 0 {
		t.Errorf("account %+v, want each delivered once", m)
	}
	if text := r.finding(t, "broker-throttled") + r.finding(t, "broker-retries"); !strings.Contains(text, "RequestThrottled") || !strings.Contains(text, "InternalError") {
		t.Errorf("the causes are not named: %s", text)
	}
	written := r.output()
	must.Do(t, filepath.WalkDir(r.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			written += string(must.Get(os.ReadFile(path))(t))
		}
		return err
	}))
	if strings.Contains(written, "made-up") {
		t.Error("the token or the secret was printed or saved")
	}
}

func TestSQS_missingPermissionFailsBeforeLoad(t *testing.T) {
	t.Parallel()
	end := spillway(t, call{args: onSQS(), env: behindProxy(t, sqstest.Faults{Deny: []string{"ChangeMessageVisibilityBatch"}})})
	if end.code != result.ExitEnvironment || !strings.Contains(end.stderr, "not authorized to perform: sqs:ChangeMessageVisibility") {
		t.Errorf("exit %d, want %d with the server's words:\n%s", end.code, result.ExitEnvironment, end.output())
	}
}
