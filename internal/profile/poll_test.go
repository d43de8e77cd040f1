package profile

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestPoll_badInputHasOneProblem(t *testing.T) {
	t.Parallel()
	const onSQS = "\nbroker: sqs\ntopology: {jitter: false}"
	for rest, want := range map[string]string{
		"workers: {poll: {size: 10}, prefetch: 20}":                                                               "workers.prefetch: conflicts with workers.poll",
		"workers: {poll: {size: 10}, batch: {size: 5}}":                                                           "workers.batch.size: conflicts with workers.poll",
		"workers: {poll: {size: 10}, concurrency: 11}":                                                            "11 is above workers.poll.size",
		"workers: {poll: {size: 10}}\ntopology: {queues: [{name: a, workers: {prefetch: 9}}]}":                    "topology.queues: conflicts with workers.poll",
		"workers: {poll: {size: 11}}" + onSQS:                                                                     "at most 10 messages",
		"workers: {poll: {size: 10, max_interval: 1m}}":                                                           "only a Kafka consumer group",
		"workers: {poll: {max_interval: 1m}}\nbroker: kafka":                                                      "has no effect",
		"workers: {poll: {size: 10}}\nservice: {command: [s], queue: q}\nmessage: {body: m.json, routing_key: q}": "workers.poll",
	} {
		_, err := Parse(withClasses("[]", rest), nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want only %q", rest, err, want)
		}
	}

	sharded := Source{Data: []byte("{name: a, load: {rate: 5, duration: 9s, aggregates: {versions: 2}}, order: {policy: sharded}, workers: {poll: {size: 5}}}")}
	if _, err := Parse(sharded, nil); err == nil || !strings.Contains(err.Error(), "order.policy: conflicts with workers.poll") {
		t.Errorf("with shards: %v", err)
	}
}

func TestPoll_replacesThePrefetchOfASavedProfile(t *testing.T) {
	t.Parallel()
	first := must.Get(Parse(withClasses("[]", "workers: {prefetch: 20, concurrency: 12}"), nil))(t)
	for _, size := range []string{"100", "4", "50"} {
		saved := Source{Name: "saved.yaml", Data: Marshal(first)}
		first = must.Get(Parse(saved, []Set{must.Get(ParseSet("workers.poll.size=" + size))(t)}))(t)

		w := must.Get(Parse(Source{Data: Marshal(first)}, nil))(t).Workers
		if first.ValueText(PollSizeKey) != size || w.Prefetch != w.Poll.Size || w.Concurrency > w.Poll.Size {
			t.Errorf("with a size of %s: %+v", size, w)
		}
	}

	both := []Set{must.Get(ParseSet("workers.poll.size=10"))(t), must.Get(ParseSet("workers.prefetch=50"))(t)}
	if _, err := Parse(withClasses("[]", ""), both); err == nil {
		t.Error("a prefetch from --set was ignored")
	}
}
