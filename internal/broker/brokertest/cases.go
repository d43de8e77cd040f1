package brokertest

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker/topology"
)

// testCase is one conformance test, and one row of the support matrix in testdata/table.md.
type testCase struct {
	name string
	test func(t testing.TB, r *run)
}

// caseGroup is a set of cases that share a topology.
type caseGroup struct {
	name       string
	change     func(*topology.Settings) // changes the default settings; may be nil
	disrupts   bool                     // the cases disrupt the server, so they need a private one
	shortLease bool                     // the cases wait for a silent consumer to lose its deliveries; see Subject.Lease
	cases      []testCase
}

// allUnsupported reports whether every case of the group is listed as unsupported.
func (g *caseGroup) allUnsupported(unsupported map[string]string) bool {
	return !slices.ContainsFunc(g.cases, func(tc testCase) bool { return unsupported[tc.name] == "" })
}

// groups lists the cases in the order of the support matrix.
var groups = []caseGroup{
	{name: "publishing", cases: []testCase{
		{"Read finds confirmed messages and removes none", testRead},
		{"Read finds messages in a retry tier", testReadTier},
		{"an unroutable message is returned", testUnroutable},
		{"messages are returned while the work queue is unbound", testUnbind},
		{"headers and binary bodies round-trip", testRoundTrip},
		{"a 1 MiB body round-trips", testLargeBody},
		{"a verbatim copy keeps foreign headers whose names spillway also uses", testVerbatim},
		{"messages with the same id are not deduplicated", testDuplicateID},
		{"only the listed hosts are dialled", testHosts},
		{"every publish is settled once, even after an abort", testSettledOnce},
	}},
	{name: "full queue", change: func(s *topology.Settings) { s.MaxLength, s.Strategy = maxLength, topology.Requeue }, cases: []testCase{
		{"a full queue nacks new messages and keeps old ones", testFullQueue},
	}},
	{name: "consuming", change: func(s *topology.Settings) { s.DeliveryLimit = deliveryLimit }, cases: []testCase{
		{"prefetch limits unacked deliveries", testPrefetch},
		{"messages beyond one consumer's prefetch go to another", testCompetingConsumers},
		{"a poll takes what is available, and nothing until the next", testPoll},
		{"single and multiple acks", testAck},
		{"reject and nack requeue and are counted", testDeliveryCounts},
		{"unacked messages are requeued when the consumer closes", testRequeueOnClose},
		{"an ack on a closed connection settles nothing", testStaleAck},
		{"a reject without requeue parks the message", testReject},
		{"exceeding the delivery limit parks the message", testDeliveryLimit},
		{"only a queue that counts no read is safe to read", testCheckRead},
	}},
	{name: "consumer failures", shortLease: true, cases: []testCase{
		{"unacked messages are requeued when the consumer dies", testRequeueOnAbort},
		{"every message is handled under consumer churn", testConsumerChurn},
		{"a live consumer keeps its deliveries", testLeaseRenewal},
		{"an unresponsive consumer loses its deliveries, and its late ack is harmless", testLeaseExpiry},
	}},
	{name: "retry tiers", change: func(s *topology.Settings) { s.Strategy = topology.TTLTiers }, cases: []testCase{
		{"a copy in a retry tier returns after its delay", testTierDelay},
		{"1,000 simultaneous copies are each delivered once", testTierBurst},
		{"messages in a retry tier do not block new ones", testTierDoesNotBlock},
	}},
	{name: "delayed retry", change: delayedRetry, cases: []testCase{
		{"requeued messages are delayed and do not block new ones", testDelayedRetry},
	}},
	{name: "ordering", change: func(s *topology.Settings) { s.Strategy, s.WorkShards = topology.Sleep, 2 }, cases: []testCase{
		{"an order's versions are delivered serially and in order, including retries", testOrdering},
	}},
	{name: "admin", cases: []testCase{
		{"Unacked counts held messages", testUnacked},
		{"Depth reports ready messages and consumers", testDepth},
		{"Check passes on a working broker", testCheck},
		{"a duplicate run id is refused, and the first run keeps its messages", testDuplicateRunID},
		{"an unreachable server is reported without the password", testUnreachable},
		{"a wrong password is refused and not echoed", testWrongPassword},
		{"a failed Provision leaves nothing behind", testFailedProvision},
		{"Remove leaves nothing behind", testRemove},
	}},
	{name: "server faults", disrupts: true, change: func(s *topology.Settings) { s.Tiers = []time.Duration{3 * time.Second} }, cases: []testCase{
		{"Publish blocks on a full window until Abort", testWindowFull},
		{"publishes to a frozen server settle as unknown", testFrozenServer},
		{"confirmed and delayed messages survive a kill", testKilledServer},
	}},
}

// delayedRetry makes the broker delay requeued messages long enough that a new message arrives
// first.
func delayedRetry(s *topology.Settings) {
	s.Strategy, s.DelayedRetryType, s.Tiers = topology.DelayedRetry, topology.DelayAll, []time.Duration{2 * time.Second, 4 * time.Second}
}

const (
	maxLength     = 10
	deliveryLimit = 3
)

// settings returns the group's topology settings. The defaults are a short and a long retry tier,
// and no delivery limit. The retry strategy applies unless the group sets its own.
func (g *caseGroup) settings(strategy string) topology.Settings {
	s := topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: topology.Unlimited, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue,
		ParkVia: topology.ViaPublish, Tiers: []time.Duration{time.Second, 10 * time.Minute}, TimeScale: 1, Declare: topology.DeclarePolicy,
	}
	if g.change != nil {
		g.change(&s)
	}
	s.Strategy = cmp.Or(s.Strategy, strategy)
	return s
}
