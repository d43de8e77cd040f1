package main

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"spillway/internal/testutil/must"
)

// realRuns has the tests that give each command, broker and fault a real run in every .ci/run. The
// values are lines of internal/cli/testdata/released.txt.
var realRuns = map[string][]string{
	"TestCompletion":                             {"verb completion"},
	"TestCompare_reusesFinishedPairs":            {"verb compare"},
	"TestDashboards_writesAndReplacesFiles":      {"verb dashboards"},
	"TestDetach_lifecycle":                       {"verb stack"},
	"TestDoctor_passesOnHealthyServers":          {"verb doctor"},
	"TestDrill_passesAndCleansUp":                {"verb drill"},
	"TestDrill_reportsDefectWithWorkingCommands": {"verb explain"},
	"TestFourMeasuresAgree":                      {"verb report"},
	"TestGate_stopsAtBrokenGuarantee":            {"verb gate"},
	"TestInstances_matchSingleProcess":           {"verb join"},
	"TestJSON_ofProfilesAndVersion":              {"verb profile", "verb version"},
	"TestHelp_printedByBareParentCommand":        {"verb help"},
	"TestPlan_verify":                            {"verb plan"},
	"TestRedrive_movesSelectedMessages":          {"verb redrive"},
	"TestRemoteWrite_pushCompletesARun":          {"verb push"},
	"TestRunningService_isMeasuredAndLeftIntact": {"verb init"},
	"TestSearch_endsAnOverloadEarly":             {"verb search"},
	"TestSteady_accountsForEveryMessage":         {"verb run", "choice broker rabbitmq"},
	"TestSweep_resumesAfterInterrupt":            {"verb sweep"},

	"TestJetStream_accountsForEveryMessage": {"choice broker jetstream"},
	"TestKafka_accountsForEveryMessage":     {"choice broker kafka"},
	"TestSQS_accountsForEveryMessage":       {"choice broker sqs"},

	"TestCluster_jetStreamSurvivesTheLossOfAFollower":        {"fault broker.node-kill"},
	"TestCluster_survivesPartitionAndLeaderLoss":             {"fault broker.partition", "fault broker.leader-loss"},
	"TestCrashAfterCommit_findsCounterThatIsAddedToTwice":    {"fault service.crash-after-commit"},
	"TestDependency_refusedCallsHaveNoEffect":                {"fault dependency.down"},
	"TestDrill_parallelBlamesNoClashOnService":               {"fault service.serialization-failure"},
	"TestDrill_passesOnHealthyService":                       {"fault service.kill", "fault service.lost-ack"},
	"TestFaults_alarmBlocksAndLosesNothing":                  {"fault broker.memory-alarm", "fault broker.disk-alarm"},
	"TestFaults_badNetworkLosesNothing":                      {"fault network.delay", "fault network.jitter", "fault network.bandwidth", "fault network.reset"},
	"TestFaults_brokenTopologyLosesNothing":                  {"fault topology.binding-removed", "fault topology.parking-unavailable"},
	"TestFaults_closedConnectionsLoseNothing":                {"fault broker.close-connections"},
	"TestFaults_databaseContentionLosesNothing":              {"fault postgres.pool-squeeze", "fault postgres.held-snapshot", "fault postgres.row-lock"},
	"TestFaults_frozenBrokerShowsInAcceptanceLatency":        {"fault broker.freeze"},
	"TestFaults_killedBrokerKeepsConfirmedMessages":          {"fault broker.kill"},
	"TestFaults_removedPolicyLosesRetries":                   {"fault topology.policy-removed"},
	"TestFaults_stoppedOrFrozenServersLoseNothing":           {"fault postgres.freeze", "fault postgres.stop", "fault broker.restart"},
	"TestKafka_offsetRewindIsAbsorbed":                       {"fault broker.offset-rewind"},
	"TestLostCommitResponse_findsClaimAndEffectInTwoCommits": {"fault service.lost-commit-response"},
	"TestRequests_verdictsAreTrue": {
		"fault postgres.commit-delay", "fault postgres.commit-fails", "fault topology.queue-full",
		"fault service.lost-confirm", "fault service.deadlock", "fault service.repeated-request",
	},
	"TestRetry_appliesAfterTransientFailures":             {"fault workers.fail"},
	"TestService_companionOutlivesTheFaults":              {"fault service.stop"},
	"TestService_doubledCallBesideCorrectRowsAndEvents":   {"fault service.lost-response"},
	"TestService_survivesAFreeze":                         {"fault service.freeze"},
	"TestSlowDependency_breakerParksNothing":              {"fault workers.slow"},
	"TestWorkerProcesses_frozenHoldsMessagesUntilTimeout": {"fault workers.freeze"},
	"TestWorkerProcesses_replacedAfterKill":               {"fault workers.kill"},
}

func TestEveryCommitRunsEachCommandBrokerAndFault(t *testing.T) {
	t.Parallel()
	var run []string
	for _, test := range must.Get(listTests(os.DirFS("../..")))(t) {
		if test.tier != "long" && test.tier != nightly {
			run = append(run, realRuns[test.name]...)
		}
	}
	released := must.Get(os.ReadFile("../../internal/cli/testdata/released.txt"))(t)
	names := regexp.MustCompile(`(?m)^(verb|choice broker|fault) \S+$`).FindAllString(string(released), -1)
	for _, name := range names {
		if !slices.Contains(run, name) {
			t.Errorf("%s: add a test that runs it to realRuns, with the tag full at most", name)
		}
	}
	for _, name := range run {
		if !slices.Contains(names, name) {
			t.Errorf("%s is in realRuns, but not released", name)
		}
	}
}
