package validate_test

// section is a group of findings in docs/reference/findings.md.
type section struct {
	title, intro string
	entries      []entry
}

// entry documents one finding code. severity lists every severity with which it is emitted.
type entry struct{ code, severity, meaning, remedy string }

const pageHead = "# Findings\n\n" +
	"<!-- generated from internal/validate/catalogue_test.go by go test ./internal/validate -update -->\n\n" +
	"A finding reports a problem of a run, or context for its result. It has a code, a severity (error, warning or info)\n" +
	"and a message, and is listed under `findings` in `result.json`. In scripts, match the code: messages can change.\n\n" +
	"The most severe finding decides the verdict. A violated guarantee (exit code 4) outranks an invalid measurement (5),\n" +
	"which outranks a missed threshold or expectation (3). A [drill](drills.md#drills-of-your-service) of your own service applies its own\n" +
	"criteria: if it passes, the errors of its run become warnings. Searches, sweeps, plans and gates add no codes.\n"

// catalogue is the source of docs/reference/findings.md.
var catalogue = []section{
	{
		title: "Violated guarantees",
		intro: "These fail the run with exit code 4. [`spillway explain`](../guides/service.md#investigate-a-lost-message) shows the timelines of lost and " +
			"duplicated messages.",
		entries: []entry{
			{
				"lost", "error",
				"The audit found confirmed messages neither in the database nor in a queue, more than `expect.lost` " +
					"allows.",
				"Run `spillway explain`. Ack only after the commit, and give rejected messages a dead-letter route.",
			},
			{
				"given-up", "error, warning",
				"Messages reached JetStream's MaxDeliver, and nobody parked them. The stream keeps them, but never delivers them again. For invalid messages it is a warning.",
				"Nak with a delay, and park a message on its last delivery or from the advisory.",
			},
			{
				"duplicate-effects", "error",
				"Messages took effect more than once, more often than `expect.duplicate_effects` allows.",
				"Record the message id under a unique key, in the transaction of the effect.",
			},
			{
				"missing-effects", "error",
				"The inbox has claims for messages without an effect, more than `expect.missing_effects` allows. In a drill, a lost follow-up event counts too.",
				"Commit the claim and the effect in one transaction.",
			},
			{
				"order-violations", "error",
				"Events were applied out of sequence, beyond `expect.order_violations`. For your own service, orders ended" +
					" at an old version.",
				"Apply an event only if its version is above the stored one. For the built-in workers, see `order.policy`.",
			},
			{
				"order-without-event", "error",
				"With `request`: an order is committed, and one of its events is neither in the queue nor pending.",
				"See the diagnosis. If an outbox may still have the event, set `service.pending`.",
			},
			{
				"event-without-order", "error",
				"With `request`: an event reached the queue, and its order is not committed.",
				"Publish from an outbox that is written in the transaction of the order.",
			},
			{
				"accepted-without-order", "error",
				"A request had a 2xx response, and neither an order nor an event.",
				"Respond only after the commit, and do not hide errors.",
			},
			{
				"changed-event-id", "error",
				"An event was published again under another id.",
				"Choose the id once, and store it with the event.",
			},
			{
				"second-order", "error",
				"With `request.idempotent`: a request that the client repeated committed a second order or outbox row.",
				"Store the idempotency key under a unique constraint, in the transaction of the order.",
			},
			{
				"subscriber-missed", "error",
				"A confirmed message never reached one of `topology.subscribers`, whose queue was read empty.",
				"Use quorum queues, and keep other consumers off the run's queues.",
			},
			{
				"rows-skipped", "error",
				"The relay published later outbox rows, but never these.",
				"Report it as a bug in spillway's relay, with the run's directory.",
			},
			{
				"events-mismatch", "error",
				"The workers' refusals, their outbox rows and the published refusal events do not reconcile.",
				"Compare the counts under `inbox.events` in `result.json` to find the step that lost or added events.",
			},
			{
				"remote-duplicates", "error",
				"The simulated HTTP service had more duplicate effects than `expect.duplicate_effects` allows.",
				"Send an idempotency key (`effect.key`).",
			},
			{
				"remote-missing", "error",
				"More applied messages than `expect.missing_effects` allows have no effect at the simulated HTTP service.",
				"With `effect.via: intent`, check that the relay finished (`effects-failed`, `relay-died`).",
			},
		},
	},
	{
		title: "Missed thresholds and expectations",
		intro: "These fail the run with exit code 3.",
		entries: []entry{
			{
				"threshold", "error",
				"One of the profile's `thresholds` does not hold, or is undecided because its value is unknown.",
				"Compare it with the observed value under `thresholds` in `result.json`, and see the run's bottleneck.",
			},
			{
				"expectation", "error",
				"A message count violates the profile's `expect` section. It is also reported if valid messages were " +
					"parked without a cause in the profile, applied messages were never acked, or invalid messages " +
					"(`load.bad`) took effect. In a drill, the service stalled, looped or did not recover.",
				"The message names the count. Fix its cause, or declare the intended count in the profile.",
			},
		},
	},
	{
		title: "Invalid measurements",
		intro: "As errors, these make the run invalid, with exit code 5 unless noted.",
		entries: []entry{
			{
				"account", "error",
				"The audit could not read a queue or table, or the message counts do not add up.",
				"Restore access to the place that the message names. Counts that do not add up are a bug in spillway.",
			},
			{
				"auditor", "error, info",
				"The independent auditor of a random drill agrees with the run (info), could not check it (error), or " +
					"disagrees (error, exit code 1).",
				"If it could not check the run, fix the error in the message. A disagreement is a bug in spillway.",
			},
			{
				"backlog-incomplete", "error",
				"Fewer messages than `load.backlog` were confirmed when the consumers started.",
				"Check the broker's alarms and the queue's length limit and bindings, or raise `load.shed_after`.",
			},
			{
				"fault-failed", "error",
				"A fault could not be injected or healed.",
				"See the error in the message, and `spillway doctor --profile NAME`.",
			},
			{
				"fault-missing", "error",
				"A fault was not injected, usually because the load ended before earlier faults were healed.",
				"Leave more time between faults, or raise `load.duration`.",
			},
			{
				"fault-without-mark", "error",
				"A fault left no [evidence](faults.md) of an effect, so it tested nothing.",
				"Check that its target is under load, or lengthen the fault.",
			},
			{
				"instance-gone", "error",
				"An instance of a distributed run was lost.",
				"Check that instance's output and its network connection.",
			},
			{
				"interrupted", "error, warning",
				"The run was interrupted, and then drained and audited (warning), or killed before its audit finished " +
					"(error). It has no verdict and exits with 130, unless a guarantee is broken or a miss is final.",
				"Repeat the run. After Ctrl-C, let the drain and the audit finish.",
			},
			{
				"never-connected", "error",
				"Some publishers, relays, workers or subscribers never connected, so the run had fewer than its profile " +
					"specifies.",
				"See the broker's error in the message. Check permissions and connection limits.",
			},
			{
				"not-reconnected", "error, warning",
				"Clients lost their connection and failed to reconnect for at least 5 s. It is a warning if that began in " +
					"the last 5 s of the load, or later.",
				"See the broker's error in the message.",
			},
			{
				"event-pending", "error, warning",
				"Orders still lacked their events when the drain ended, and may yet get them. A backlog without faults is judged like `expect.queued` (exit code 3).",
				"Raise `drain.timeout`. If the relay is [stuck](effects.md#a-stuck-relay), `service.pending_timeout` decides it.",
			},
			{
				"request-undecided", "error",
				"A request may be incomplete, or a whole one of [another kind](effects.md#what-a-request-must-have). Or its response or a further event is [ambiguous](effects.md#outcomes-of-requests).",
				"Name the order's tables in `service.writes`, or the orders that need an event in `service.committed`. For the other cases, the message has the fix.",
			},
			{
				"drain-too-short", "error",
				"Messages of your service were still queued when `drain.timeout` expired, but the broker withheld them until a timer of " +
					"its own: a rebalance, a visibility timeout, an ack wait or a retry queue's TTL.",
				"Set `drain.timeout` to the value in the message, or remove it so that the run waits for the timer.",
			},
			{
				"out-of-time", "error",
				"`--max-time` expired before the end of the schedule.",
				"Raise it, or shorten `load.duration`.",
			},
			{
				"recorder-overflow", "error",
				"Latencies exceeded the range of their histogram.",
				"Shorten the run or its faults, or lower the rate.",
			},
			{
				"redrive-ended", "error",
				"The redrive of parked messages stopped early.",
				"See the error in the message.",
			},
			{
				"relay-died", "error",
				"The relay process of `effect.via: intent` failed.",
				"See the error in the message.",
			},
			{
				"server-died", "error",
				"A server that spillway started exited unexpectedly.",
				"Read its log, and check free memory and disk space. If it is of a running stack, take that down and start it again.",
			},
			{
				"too-few-samples", "error, warning",
				"Fewer than 100 confirm latencies were recorded, so percentiles are unknown (warning), or none was (error).",
				"Raise `load.rate` or `load.duration`.",
			},
			{
				"twin-failed", "error",
				"The reference run with which a drill compares the writes of your service failed, so they could not be compared.",
				"Fix the cause in the message, and repeat the drill.",
			},
			{
				"worker-died", "error",
				"A worker process exited, although no fault killed it.",
				"See the error in the message, and check free memory.",
			},
		},
	},
	{
		title: "Interference by the machine",
		intro: "These distort latencies and rates, but not message counts. They make the run invalid (exit code 5), or " +
			"are warnings with `expect.busy_machine`.",
		entries: []entry{
			{
				"clock-stepped", "error, warning",
				"The wall clock drifted from the monotonic clock by more than 100 ms.",
				"Repeat the run. Do not set the clock or suspend the machine during a run.",
			},
			{
				"clocks-apart", "error, warning",
				"The clock of an instance may have been off by more than 1 ms and by more than 10 % of the median latency " +
					"time.",
				"Connect the instances through a network with a shorter round trip.",
			},
			{
				"events-late", "error, warning",
				"Events from an instance reached the lead more than 100 ms late, so message ages are unreliable.",
				"Give the lead more CPU or a faster network, or lower the rate.",
			},
			{
				"gc-pauses", "error, warning",
				"Garbage collection paused spillway for more than 500 ms, or for more than 100 ms at p99 of at least 100 " +
					"pauses.",
				"Stop other work on the machine.",
			},
			{
				"generator-lagged", "error, warning",
				"The load generator lagged behind its schedule by more than 10 ms at p50 or 50 ms at p99.",
				"Give spillway more CPU, or lower the rate.",
			},
			{
				"goroutines-waited", "error, warning",
				"Runnable goroutines waited more than 100 ms for a CPU at p99.",
				"Give spillway more CPUs, or lower the rate.",
			},
			{
				"own-cpu", "error, warning",
				"spillway used more than 80 % of the machine's CPUs or of `GOMAXPROCS`, so it was the bottleneck.",
				"Give spillway more CPUs, or lower the rate.",
			},
			{
				"probe-gap", "error, warning",
				"Message ages were not sampled for more than 2 s.",
				"Stop other work on the machine, and do not suspend spillway.",
			},
			{
				"publisher-slow", "error, warning",
				"More than 1 % of the messages were shed or late because their publisher was CPU-bound.",
				"If the machine is otherwise idle, raise `load.publishers` or lower the rate.",
			},
			{
				"stolen-cpu", "error, warning",
				"The hypervisor took more than 10 % of the machine's CPU time.",
				"Use a machine with dedicated CPUs.",
			},
			{
				"threads-waited", "error, warning",
				"Runnable threads waited more than 5 ms for a CPU on average.",
				"Stop other work on the machine, or move the servers to another one.",
			},
			{
				"throttled-cpu", "error, warning",
				"The container's CPU limit throttled spillway in more than 1 % of the scheduler periods.",
				"Raise or remove the CPU limit.",
			},
		},
	},
	{
		title: "Diagnoses",
		intro: "A diagnosis names the defect behind another finding. It is an error if the harm that it explains fails " +
			"the run, and otherwise a warning. It does not change the verdict of a run. [Drills and checks](drills.md#diagnoses) " +
			"says which apply to the built-in producer and workers, and to each broker.",
		entries: []entry{
			{
				"ack-before-commit", "warning",
				"The service acked messages before their first commit. A crash or an error in between loses the message.",
				"Ack after the commit.",
			},
			{
				"delivery-limit", "warning",
				"A message of a quorum queue was requeued more often than its delivery limit allows on RabbitMQ 4.0 to 4.2. This broker did not count those requeues.",
				"On those versions, give the queue a dead-letter exchange, or raise `x-delivery-limit`.",
			},
			{
				"ack-before-confirm", "warning",
				"The service acked a message before the broker confirmed its retry or parked copy.",
				"Wait for the confirm before the ack.",
			},
			{
				"acked-without-effect", "error, warning",
				"Lost messages were acked, and neither applied nor republished.",
				"Ack after the commit. Retry or dead-letter a failure.",
			},
			{
				"auto-ack", "error, warning",
				"The service consumes with auto-ack, which loses messages when it fails.",
				"Use manual acks, after the commit.",
			},
			{
				"broker-refused", "warning",
				"The broker refused the service's login, or a declare, bind, consume or publish. The message quotes its error.",
				"Add a missing exchange or queue to `setup.definitions`. Otherwise correct the request.",
			},
			{
				"claimed-without-effect", "error, warning",
				"Valid messages were recorded as handled, but had no effect.",
				"Commit the id and the effect in one transaction.",
			},
			{
				"consumer-timeout", "error, warning",
				"The broker took deliveries back, because a consumer held one for longer than the consumer timeout, `max.poll.interval.ms`, AckWait or the visibility timeout.",
				"Lower the prefetch, or the size of a batch or a round, or raise the timeout.",
			},
			{
				"dropped-by-broker", "error",
				"A limit of the work queue on its length, size or age dropped more messages than `expect.lost` allows, or may have.",
				"Give the queue a dead-letter route, let it reject publishes, or add capacity. If it sheds load by design, set `expect.lost`.",
			},
			{
				"missed-heartbeats", "error, warning",
				"RabbitMQ closed the service's connection, which had sent nothing within the heartbeat timeout.",
				"Move the work off the thread that sends the heartbeats, or raise the timeout above the longest handler.",
			},
			{
				"consumer-blocked", "warning",
				"An alarm blocked a connection that both consumes and publishes, so its acks stopped too.",
				"Publish on a connection of its own.",
			},
			{
				"crash-loop", "error, warning",
				"The service's channel closed repeatedly with the same message unacked, or the service crashed repeatedly at an invalid message.",
				"Fix the crash. Let a delivery limit dead-letter the message.",
			},
			{
				"channel-closed", "warning",
				"The broker closed a channel for an ack or nack with an unknown delivery tag, and took back its other deliveries.",
				"Settle each delivery once, on the channel that delivered it.",
			},
			{
				"instances-race", "warning",
				"`duplicate-delivery` passed with one instance, and failed with two.",
				"Set `service.count` to 2 if the service runs more than once, or to 1 if it does not.",
			},
			{
				"no-reconnect", "error, warning",
				"Messages wait in a queue whose last consumer is gone, or events in the outbox of a relay that has fallen silent.",
				"Reconnect and consume again, or exit and be restarted.",
			},
			{
				"key-changes-on-retry", "error, warning",
				"A repeated HTTP call took effect again, because it had a new idempotency key.",
				"Derive the key from the message id, instead of letting the SDK draw one.",
			},
			{
				"no-idempotency-key", "error, warning",
				"A repeated HTTP call took effect again, because it had no idempotency key.",
				"Send a key that is derived from the message id. If the API takes it elsewhere, set `service.dependency.key`.",
			},
			{
				"not-idempotent", "error, warning",
				"Messages took effect twice, for example after a duplicate publish, a redelivery or a retry.",
				"Record the id under a unique key, in the transaction of the effect.",
			},
			{
				"prefetch-stalled", "error, warning",
				"An idle service held messages without acking or rejecting them.",
				"Ack or reject every delivery. Give handlers a timeout.",
			},
			{
				"rejected-without-dead-letter", "error, warning",
				"Lost messages were rejected, or dropped by their queue after a requeue.",
				"Give the queue a dead-letter exchange with a bound queue. If it has both, use at-least-once " +
					"dead-lettering.",
			},
			{
				"requeue-loop", "error, warning",
				"The service or the built-in workers requeued the same messages repeatedly.",
				"Retry after a delay, limit the attempts, then dead-letter.",
			},
			{
				"retry-unroutable", "error, warning",
				"The service acked messages whose retry copies were returned, nacked or found nowhere.",
				"Fix the route. Publish with `mandatory` and confirms, and check both before the ack.",
			},
			{
				"transient-queue", "error, warning",
				"Messages were lost, and the broker deletes the work queue when the service disconnects.",
				"Consume from a durable queue with a fixed name.",
			},
			{
				"head-of-line-blocking", "error, warning",
				"Messages waited behind retries of the built-in workers: in sleeping handlers, or in one queue with a TTL per message.",
				"Let retries wait in the broker, in one queue per delay.",
			},
			{
				"published-before-commit", "error, warning",
				"An event has no order.",
				"Write the event to an outbox in the transaction of the order.",
			},
			{
				"accepted-without-commit", "error",
				"A 2xx response has no order.",
				"Respond with 2xx only after the commit.",
			},
			{
				"event-only-in-memory", "error, warning",
				"After a fault of the broker or the service, an order has no publish on the wire. With `publish.mode: db-first`, an order has no event. " +
					"A consumer has committed a message, and its follow-up event never came.",
				"Write the event to an outbox in the transaction of the order or the effect.",
			},
			{
				"separate-commits", "error",
				"An order was committed without its outbox row, or the other way round.",
				"Commit both in one transaction.",
			},
			{
				"marked-before-confirm", "error",
				"An event left the outbox, and the broker never had it.",
				"Mark or delete a row only after its confirm.",
			},
			{
				"attempts-used-up", "error, warning",
				"The relay made several attempts at an event, and then none while later events passed.",
				"Do not count an outage of the broker as an attempt, or retry for ever with a backoff.",
			},
			{
				"stale-claim", "error, warning",
				"The relay changed the outbox row of an event once, and did not publish it while later events passed.",
				"Let a claim expire, or hold a row lock instead.",
			},
			{
				"connection-reused", "warning",
				"A reused HTTP connection broke before any response, in a run without faults.",
				"Add `Connection: close` to `request.headers`.",
			},
			{
				"key-shared", "error, warning",
				"An HTTP call had no effect, because another message had used its idempotency key.",
				"Derive the key from the message id.",
			},
			{
				"late-commit-skipped", "error, warning",
				"An order that was committed after later ones has no publish on the wire.",
				"Let the relay select the unsent rows, not those after the last id or time.",
			},
			{
				"no-confirms", "error, warning",
				"The producer publishes without confirms or a transaction.",
				"Publish with confirms, and keep each event until it is confirmed.",
			},
			{
				"unconfirmed-not-repeated", "error",
				"The last publish of a lost event had no confirm.",
				"Keep each event in an outbox until it is confirmed.",
			},
			{
				"nack-ignored", "error",
				"The last publish of a lost event was nacked.",
				"Treat a nack as a failure, and publish again.",
			},
			{
				"return-ignored", "error",
				"The last publish of a lost event was returned.",
				"Treat a return as a failure, although a confirm follows it.",
			},
			{
				"not-mandatory", "error, warning",
				"The producer publishes without `mandatory`, so the broker drops an unroutable event silently.",
				"Set it if the event must have a subscriber.",
			},
			{
				"transient", "error, warning",
				"The producer publishes with delivery mode 1, which a restart of the broker can lose.",
				"Use delivery mode 2 and a durable queue.",
			},
			{
				"id-changes-on-retry", "error",
				"A request has more event ids than any before the fault.",
				"Choose the id once, and store it with the event.",
			},
			{
				"no-event-id", "warning",
				"An event has no id at `message.id`.",
				"Give each event a stable id, or set `message.id` to where it is.",
			},
			{
				"requests-blocked", "warning",
				"Requests timed out during an alarm of the broker.",
				"Respond without waiting for the broker: let a relay publish.",
			},
			{
				"unlimited-prefetch", "warning",
				"A consumer with manual acks has no prefetch limit.",
				"Set one with `basic.qos`.",
			},
		},
	},
	{
		title: "Observation of your own service",
		intro: "These report what spillway could not observe or check in a run of [your own service](../guides/service.md). They do" +
			" not affect the verdict.",
		entries: []entry{
			{
				"bad-not-judged", "warning",
				"The service recorded invalid messages (`load.bad`) as handled, and it is unknown whether it rejected " +
					"them.",
				"Set `service.done.effects`.",
			},
			{
				"version-without-effect", "warning",
				"No message of one item of `message.versions` was seen to take effect, although others did.",
				"Compare it with a message that the service accepts, and have a row name it.",
			},
			{
				"statements-unread", "info",
				"The service's [statements](gate.md#counts-and-costs) could not be counted, so their numbers in `work` are null.",
				"Fix the cause in the message, or use a server that spillway starts.",
			},
			{
				"commits-unread", "warning, info",
				"The service's [commits](effects.md#commits) could not be read, or not all of them, so none counts as evidence.",
				"Fix the cause in the message, or set `service.done.sql` or `service.done.event`.",
			},
			{
				"writes-differ", "warning",
				"In a drill, the service's writes differ from those of a reference run, and it is unknown whether they are effects or bookkeeping.",
				"List them in `service.writes.effects` or `service.writes.ignore`. The message has the lines to paste.",
			},
			{
				"follow-up-undecided", "warning",
				"A drill has fewer [follow-up events](effects.md#follow-up-events) than a run without a fault, but no proof of a loss, so it is inconclusive.",
				"The message has the cause, such as a pending outbox row. List events that may be lost in `service.best_effort`.",
			},
			{
				"effect-not-compared", "warning",
				"A drill could not compare an entry of `service.writes.effects` with a reference run, so it is inconclusive.",
				"The message has the cause, such as an unlogged table or a misspelt name. Otherwise count the effect with `service.done.effects`.",
			},
			{
				"asynchronous-commit", "warning",
				"The service commits with `synchronous_commit` off. A crash of PostgreSQL loses the last commits, although their messages were acked.",
				"Turn it on for the transactions that precede an ack.",
			},
			{
				"row-security-bypassed", "warning",
				"A table that the service wrote has row-level security, and its policies do not apply to the service's role.",
				"Give the service an [ordinary role](service.md#row-level-security).",
			},
			{
				"definitions-omitted", "warning",
				"Parts of `setup.definitions` were not applied.",
				"Check that the service does not depend on those that the message lists.",
			},
			{
				"effects-not-checked", "warning",
				"Messages left the queues, but lost or duplicate effects could not be detected.",
				"Set `service.done.sql` or `service.done.event`. If commits name the other messages, set `service.writes.effects` and `expect.without_effect`.",
			},
			{
				"event-kinds", "warning",
				"Messages have events with several routing keys, and each counts as an effect.",
				"Set `service.done.event.routing_key` to one that occurs once per message.",
			},
			{
				"events-unnamed", "warning",
				"Events have no `message_id`, so a duplicate event cannot be distinguished from a duplicate effect.",
				"Give each event a `message_id`.",
			},
			{
				"events-without-id", "warning",
				"Some events have no id at `service.done.event.id`, so they cannot be matched to messages.",
				"Include the id in every event, or narrow `service.done.event.routing_key`.",
			},
			{
				"fault-unseen", "warning",
				"It is unknown whether a fault affected the service.",
				"Set `service.done.sql` or `service.done.event`.",
			},
			{
				"foreign-events", "warning",
				"Some events are about messages that this run did not send.",
				"Narrow `service.done.event.routing_key`.",
			},
			{
				"left-behind", "warning",
				"Messages of this run remain in the parking queue of a running service.",
				"Run the command in the message to remove them.",
			},
			{
				"no-events", "warning",
				"The exchange received no event with the configured routing key.",
				"Set `service.done.event` to the event that the service publishes after handling a message.",
			},
			{
				"setup-suspect", "warning",
				"Your service applied no message at all, although the run had no fault. Missing messages are then not called lost, and " +
					"a drill is inconclusive. The message says what happened to [the first messages](drills.md#the-first-messages).",
				"Follow the message. If the service applies messages later, raise `drain.timeout`.",
			},
			{
				"logged-error", "warning, info",
				"The [most frequent error](drills.md#logged-errors) of your service or of PostgreSQL, with its count.",
				"If the run did not pass, fix that error first.",
			},
			{
				"constraint-violations", "warning",
				"Without a fault, PostgreSQL logged a violated constraint for at least every other message, and the profile does not say what an effect is. " +
					"A commit that names such a message may only record its failure, so a drill is inconclusive.",
				"Vary the field in the message, or add the row that it refers to. If the service expects the violations, set `service.writes.effects`.",
			},
			{
				"effects-unread", "warning",
				"[Effects](effects.md#effects-outside-postgresql) may have been missed: `service.done.command` printed other text or dropped an id, a call or mail exceeded 10 MiB, or a mock server received nothing.",
				"Follow the message. Until then, an effect that is not found there is not called lost or missing.",
			},
			{
				"no-known-id", "warning",
				"No row of `service.done.sql`, no commit, no event, or no call or mail has an id that this run sent.",
				"Make the query return the message id, correct `service.done.event.id`, or put a key into a field that the service stores.",
			},
			{
				"no-known-order", "warning",
				"`service.done.versions` returned no order that the service handled, so event order was not checked.",
				"Make its first column end with `{{order}}`.",
			},
			{
				"not-read", "warning",
				"Messages in the queues of a running service were counted, but not identified. Parked messages are not " +
					"read before RabbitMQ 4.3 or above 10,000 in the queue, nor are queued ones while the service is busy.",
				"Empty a large parking queue before the run. For a busy service, raise `drain.timeout`.",
			},
			{
				"row-times-off", "warning",
				"The timestamps from `service.done.sql` are far from the run's clock, and were ignored.",
				"Name their time zone in the query, return the time of handling, or omit the column.",
			},
			{
				"service-ended", "warning",
				"A process of the service exited by itself.",
				"Read the service's log in the run's directory.",
			},
			{
				"service-unseen", "warning",
				"Every poll of `service.done` failed during the run, so the times of handling are unknown.",
				"Fix the error in the message.",
			},
			{
				"not-shortened", "warning",
				"`topology.time_scale` did not [shorten](service.md#shortened-delays) all delays of your service, or no message was retried through a delay queue. " +
					"Times are as measured, not production times.",
				"If the service times its retries itself, remove the key, and pass shorter delays in `service.env`.",
			},
			{
				"wire-incomplete", "warning",
				"The wire observer missed traffic, so deliveries, retries and storm size were not measured.",
				"Connect the service to `{{amqp}}` with AMQP 0-9-1, or set `service.observe: outside`.",
			},
		},
	},
	{
		title: "Other warnings and notes",
		intro: "These do not affect the verdict.",
		entries: []entry{
			{
				"adapted", "info",
				"The profile was adapted to the features of the broker, to a circuit breaker that the command enables, or to a PostgreSQL that was given by address.",
				"Consider the listed changes when you compare brokers.",
			},
			{
				"broker-retries", "info",
				"Requests to the broker failed and were retried.",
				"If no fault explains them, see the errors in the message.",
			},
			{
				"broker-throttled", "warning",
				"The broker throttled requests, so rates and latencies reflect its quota.",
				"Lower the rate, or raise the quota.",
			},
			{
				"visibility-refused", "warning",
				"SQS refused to change the visibility of messages, so they returned after their earlier timeout instead of their retry delay, or while they were held.",
				"See the errors in the message. If a timeout had expired, raise `workers.heartbeat`.",
			},
			{
				"closed-load", "warning",
				"A closed-loop load has no schedule, so its latencies omit the time for which a slow broker delayed the " +
					"sending (coordinated omission).",
				"Rely on the rates. For latencies, use `load.mode: open`.",
			},
			{
				"command-failed", "warning",
				"The program of `effect.command` did not respond to some deliveries.",
				"See the error in the message, and the [line protocol](load.md#a-handler-program).",
			},
			{
				"disconnected", "warning",
				"Connections closed although the profile has no fault. This can explain duplicates, delays and a backlog.",
				"See the reason in the message, and the broker's log.",
			},
			{
				"effect-conflict", "warning",
				"Messages were retried and remain queued or parked, possibly because status 409 counts as transient.",
				"If your service refuses orders with 409, set `effect.conflict: refused`.",
			},
			{
				"effect-key-format", "warning",
				"Calls to your HTTP service failed, possibly because the `Idempotency-Key` is sent in double quotes.",
				"If it expects the id alone, set `effect.key_format: bare`.",
			},
			{
				"effects-failed", "warning",
				"The relay of `effect.via: intent` did not finish the pending effects.",
				"See the error in the message, and check the service at `effect.url`.",
			},
			{
				"events-not-relayed", "warning",
				"Refusal events remain in the database, because no relay runs.",
				"To publish them, change `inbox.events.relay`.",
			},
			{
				"fell-behind", "warning",
				"Less than 90 % of the offered messages were processed during the load, and more than 1 s of load was left" +
					" as a backlog or, of requests, was not taken. `signals.fell_behind` says whether the producer, the consumers or both were too slow.",
				"Lower the rate, or relieve the bottleneck that the run names.",
			},
			{
				"foreign", "warning",
				"The audit found messages or rows without an id of this run. Dead letters may be the run's.",
				"Check for other producers, and for data from earlier runs. Keep the id when the service parks a message.",
			},
			{
				"forgotten", "info",
				"The run had duplicate effects, and the inbox had purged claims. A message that is redelivered after its " +
					"claim is purged is applied again.",
				"Keep claims for longer than the latest possible redelivery (`inbox.retention`).",
			},
			{
				"held-by-broker", "warning",
				"The broker holds messages until a delay expires or a dead-letter target accepts them. They count as " +
					"queued, but their ids cannot be read.",
				"Check the dead-letter route, or run for longer ([RabbitMQ pitfalls](brokers.md#pitfalls)).",
			},
			{
				"literal-values", "warning",
				"Captured messages in `message.body` contain a `{{value}}`, which is sent literally.",
				"Use a `.json` file for a template, or set `message.id` to the id's field in the body.",
			},
			{
				"masked-secret", "warning",
				"The profile was saved by a run, which replaced a secret with a placeholder.",
				"Supply the value with `--set`, or write `{{env \"NAME\"}}` in its place.",
			},
			{
				"members-removed", "info",
				"Kafka cannot close connections on request, so `broker.close-connections` removed the workers from their " +
					"group.",
				"None.",
			},
			{
				"metastable", "warning",
				"Throughput did not recover after a fault for as long as the load lasted.",
				"Limit retries with a budget or a circuit breaker, or leave more spare capacity.",
			},
			{
				"unscaled-timer", "warning",
				"`topology.time_scale` shortened the retry delays, but not [another timer](measurement.md#shortened-runs) that would have changed the outcome at full length.",
				"Set the value in the message. Until then, the run gives no production figures.",
			},
			{
				"negative-durations", "warning",
				"Some latencies were negative and were not recorded.",
				"Check the clocks of the machines in the run.",
			},
			{
				"not-drained", "warning",
				"A backlog remained when the drain ended, or a search or a sweep ended the run early.",
				"Raise `drain.timeout`, or lower the rate. `spillway explain` lists the messages.",
			},
			{
				"order", "warning",
				"Orders returned to an earlier state, which `order.policy: none` allows.",
				"If the sequence matters, choose another `order.policy`.",
			},
			{
				"orders-refused", "warning",
				"The database rejected some of the producer's orders.",
				"See the database's error in the message.",
			},
			{
				"publishes-failed", "warning",
				"Publishes ended as returned, nacked or unknown.",
				"If no fault explains them, check bindings, queue limits and the error in the message.",
			},
			{
				"quota", "warning",
				"A Kafka client quota throttled publishers or consumers, so rates and latencies reflect the quota.",
				"Raise `producer_byte_rate`, `consumer_byte_rate` or `request_percentage`.",
			},
			{
				"remote-not-audited", "warning",
				"Effects at `effect.url` cannot be audited, so duplicate and missing ones were not checked.",
				"Check them in that service's own records.",
			},
			{
				"serialization-failures", "warning",
				"PostgreSQL rolled back attempts because of concurrent updates (SQLSTATE 40001), and they were retried.",
				"Set `default_transaction_isolation` to read committed, or raise `load.skus`.",
			},
			{
				"priority-ignored", "warning",
				"The work queue has fewer priority levels than the classes, or the retry strategy publishes no copy, so that retries ignore priorities.",
				"Use a quorum queue of RabbitMQ 4.3 or a classic queue with `x-max-priority`, and the strategy `ttl-tiers`.",
			},
			{
				"setting-ignored", "warning",
				"A queue of your service has an argument or a policy that [RabbitMQ ignores](brokers.md#effective-settings).",
				"Correct or remove it. The run judges the queue by what the broker does.",
			},
			{
				"depth-unread", "warning",
				"No poll of the queues' depths succeeded during the load, so they are not measured.",
				"See the error in the message. If the broker is slow or distant, raise `load.duration`, or use fewer queues.",
			},
			{
				"late-retries", "warning",
				"On RabbitMQ 4.0 to 4.2, classes with priorities up to 4 and above share a quorum retry tier, which [returns retries late](load.md#priorities-delay-retries-before-rabbitmq-43).",
				"Use RabbitMQ 4.3, or classic queues for the tiers.",
			},
			{
				"management-unread", "warning",
				"RabbitMQ's management API was absent, too slow or refused the login, and the run went on without it.",
				"Correct `--management` or the login, or set `topology.management: none`.",
			},
			{
				"stand-in", "warning",
				"An emulator stood in for a hosted broker. Rates and latencies are those of the emulator.",
				"Measure performance against the real service.",
			},
			{
				"static-members", "info",
				"The workers were static members of their Kafka group, so replacements took over immediately.",
				"To measure the stall of a session timeout, set `kafka.membership: dynamic`.",
			},
			{
				"timelines-unsaved", "warning",
				"The timelines for `spillway explain` could not be written.",
				"See the error in the message, and check free disk space.",
			},
			{
				"traces-unsent", "warning",
				"The OTLP endpoint did not accept some spans.",
				"Check the address given with `--otlp`, and the error in the message.",
			},
		},
	},
}
