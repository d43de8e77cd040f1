package publish_test

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

var base = event.ClockAt(time.Date(2026, 1, 2, 3, 4, 5, 678901234, time.UTC))

func factory() *publish.Factory {
	keys, err := random.UniformKeys(3)
	if err != nil {
		panic(err) // three keys are enough
	}
	return &publish.Factory{
		Keys: keys,
		Base: base, Run: "run", Instance: 2, Seed: 7, Exchange: "orders", Size: random.Fixed(600), CountMin: 2, CountMax: 5,
	}
}

func makeOne(f *publish.Factory, seq int64) broker.Message {
	var m broker.Message
	f.Make(&m, nil, seq, time.Second, 2*time.Second)
	return m
}

func equal(a, b broker.Message) bool {
	same := bytes.Equal(a.Body, b.Body)
	a.Body, b.Body = nil, nil
	return same && a.MessageID == b.MessageID && a.Exchange == b.Exchange && a.RoutingKey == b.RoutingKey && a.Type == b.Type &&
		a.CorrelationID == b.CorrelationID && a.ContentType == b.ContentType && a.Timestamp.Equal(b.Timestamp) &&
		a.Expiration == b.Expiration && a.Headers == b.Headers
}

func TestAMessageIsAFunctionOfItsSequence(t *testing.T) {
	t.Parallel()
	f := factory()
	f.Bad = []publish.Bad{{Kind: publish.BadJSON, Share: 0.2}, {Kind: publish.EmptyID, Share: 0.2}}
	one, other := factory(), factory()
	one.Bad, other.Bad = f.Bad, f.Bad
	other.Seed = 8
	differ := 0
	for seq := range int64(200) {
		first := makeOne(f, seq)
		for range 2 {
			if !equal(first, makeOne(one, seq)) {
				t.Fatalf("message %d is another one the second time", seq)
			}
		}
		if !bytes.Equal(first.Body, makeOne(other, seq).Body) {
			differ++
		}
	}
	if differ < 100 {
		t.Errorf("another seed changed %d of 200 bodies only", differ)
	}
}

func TestAMessageSaysWhatItIs(t *testing.T) {
	t.Parallel()
	f := factory()
	for seq := range int64(50) {
		m := makeOne(f, seq)
		o := must.Get(envelope.Decode(m.Body))(t)
		instance, gotSeq, err := envelope.ParseMessageID(m.MessageID)
		if err != nil || instance != 2 || gotSeq != seq || o.ID != m.MessageID {
			t.Errorf("message %d: id %s of instance %d, seq %d, %v; the body's is %s", seq, m.MessageID, instance, gotSeq, err, o.ID)
		}
		want := envelope.Headers{
			Run: "run", Instance: 2, Seq: seq, ScheduledAt: base.Micros(time.Second), SentAt: base.Micros(2 * time.Second),
			TraceParent: m.Headers.TraceParent,
		}
		if m.Headers != want || m.Headers.Attempt() != 1 {
			t.Errorf("message %d: headers %+v, want %+v", seq, m.Headers, want)
		}
		if len(m.Body) != 600 || !o.OccurredAt.Equal(base.Wall(time.Second)) || !m.Timestamp.Equal(o.OccurredAt) {
			t.Errorf("message %d: %d bytes, occurred at %v, timestamp %v", seq, len(m.Body), o.OccurredAt, m.Timestamp)
		}
		if m.Exchange != "orders" || m.RoutingKey != "order.created" || m.Type != o.Type || m.CorrelationID != o.CorrelationID || m.Expiration != 0 {
			t.Errorf("message %d: %+v", seq, m)
		}
		if o.Data.Count < 2 || o.Data.Count > 5 {
			t.Errorf("message %d asks for %d units, want 2 to 5", seq, o.Data.Count)
		}
	}
}

func TestAMessageNamesItsTraceAndWhetherThatIsRecorded(t *testing.T) {
	t.Parallel()
	for traced, recorded := range map[int64][]bool{0: {true, true, true, true, true}, 1: {true, true, true, true, true}, 3: {true, false, false, true, false}} {
		f := factory()
		f.Traced = traced
		for seq, sampled := range recorded {
			trace := envelope.Identity{Run: "run", Instance: 2, Seq: int64(seq)}.UUID(base.Wall(time.Second)).Trace()
			if got, want := makeOne(f, int64(seq)).Headers.TraceParent, trace.Parent(sampled); got != want {
				t.Errorf("one in %d, message %d: trace parent %s, want %s", traced, seq, got, want)
			}
		}
	}
}

func TestAllSKUsAndCountsAreDrawnEvenly(t *testing.T) {
	t.Parallel()
	f, skus, counts := factory(), map[string]int{}, map[int]int{}
	const n = 3000
	for seq := range int64(n) {
		o := must.Get(envelope.Decode(makeOne(f, seq).Body))(t)
		skus[o.Data.SKU]++
		counts[o.Data.Count]++
	}
	for _, sku := range []string{"SKU-000000", "SKU-000001", "SKU-000002"} {
		if got := float64(skus[sku]); math.Abs(got-n/3) > n/30 {
			t.Errorf("SKU %s was drawn %v times of %d", sku, got, n)
		}
	}
	for count := 2; count <= 5; count++ {
		if got := float64(counts[count]); math.Abs(got-n/4) > n/30 {
			t.Errorf("%d units were drawn %v times of %d", count, got, n)
		}
	}
}

func TestEachKindOfBadMessageIsRefusedForWhatItIs(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]error{
		publish.BadJSON: envelope.ErrBadJSON, publish.MissingField: envelope.ErrMissingField, publish.UnknownSchema: envelope.ErrUnknownSchema,
		publish.EmptyID: nil,
	} {
		f := factory()
		f.Bad = []publish.Bad{{Kind: kind, Share: 1}}
		m := makeOne(f, 3)
		if _, err := envelope.Decode(m.Body); !errors.Is(err, want) {
			t.Errorf("%s: the body is refused with %v, want %v", kind, err, want)
		}
		if empty := m.MessageID == ""; empty != (kind == publish.EmptyID) {
			t.Errorf("%s: the message id is %q", kind, m.MessageID)
		}
		if f.BadKind(3) != kind || m.Headers.Seq != 3 || len(m.Body) != 600 {
			t.Errorf("%s: kind %q, seq %d, %d bytes", kind, f.BadKind(3), m.Headers.Seq, len(m.Body))
		}
	}
}

func TestSharesOfBadMessagesAreKept(t *testing.T) {
	t.Parallel()
	f := factory()
	f.Bad = []publish.Bad{{Kind: publish.BadJSON, Share: 0.1}, {Kind: publish.EmptyID, Share: 0.3}}
	got := map[string]int{}
	const n = 10_000
	for seq := range int64(n) {
		got[f.BadKind(seq)]++
	}
	for kind, share := range map[string]float64{publish.BadJSON: 0.1, publish.EmptyID: 0.3, "": 0.6} {
		if math.Abs(float64(got[kind])-share*n) > n/50 {
			t.Errorf("%d of %d are %q, want %.0f%%", got[kind], n, kind, 100*share)
		}
	}
	if kind := factory().BadKind(1); kind != "" {
		t.Errorf("without bad messages one is %q", kind)
	}
}

// The SKU and count draws must not change when invalid messages are mixed in.
func TestAShareOfBadMessagesDoesNotChangeTheGoodOnes(t *testing.T) {
	t.Parallel()
	mixed := factory()
	mixed.Bad = []publish.Bad{{Kind: publish.BadJSON, Share: 0.5}}
	for seq := range int64(100) {
		if mixed.BadKind(seq) == "" && !equal(makeOne(mixed, seq), makeOne(factory(), seq)) {
			t.Fatalf("message %d differs", seq)
		}
	}
}

// A publisher builds millions of bodies, so it must reuse one buffer.
func TestTheScratchIsUsedAgain(t *testing.T) {
	t.Parallel()
	f := factory()
	var m broker.Message
	body := f.Make(&m, nil, 1, 0, 0)
	again := f.Make(&m, body, 2, 0, 0)
	if &body[0] != &again[0] || !equal(m, func() (n broker.Message) { f.Make(&n, nil, 2, 0, 0); return }()) {
		t.Error("the second message did not use the scratch, or is not the same as in a buffer of its own")
	}
}

func TestTheHeadOfAMessageIsAllButItsBody(t *testing.T) {
	t.Parallel()
	ours, own := factory(), templates(t)
	ours.Bad = []publish.Bad{{Kind: publish.EmptyID, Share: 0.2}, {Kind: publish.MissingField, Share: 0.2}}
	ours.Schemas = publish.Schemas{V2: 0.4, V3: 0.2, Own: true}
	for _, f := range []publish.Messages{ours, own} {
		for seq := range int64(100) {
			var whole, head broker.Message
			f.Make(&whole, nil, seq, time.Second, 2*time.Second)
			f.Head(&head, seq, time.Second, 2*time.Second)
			if head.Body != nil {
				t.Fatalf("%T: the head of message %d has a body", f, seq)
			}
			if whole.Body = nil; !reflect.DeepEqual(head, whole) {
				t.Fatalf("%T: message %d has the head %+v, want %+v", f, seq, head, whole)
			}
		}
	}
}

// events builds a factory's first n messages and decodes their bodies. An invalid body keeps the
// fields decoded before its schema was checked.
func events(t *testing.T, f *publish.Factory, n int64) []envelope.Order {
	t.Helper()
	all := make([]envelope.Order, n)
	var m broker.Message
	for seq := range n {
		f.Make(&m, nil, seq, time.Duration(seq)*time.Millisecond, 0)
		all[seq], _ = envelope.Decode(m.Body)
		if m.Type != all[seq].Type {
			t.Fatalf("message %d has the type %q and the body of a %q", seq, m.Type, all[seq].Type)
		}
	}
	return all
}

func TestVersionsOfAnOrderRiseWithTheSequence(t *testing.T) {
	t.Parallel()
	f := factory()
	f.Versions, f.Open = 3, 4
	reached := map[string]int64{}
	for seq, e := range events(t, f, 24) {
		if e.Aggregate.Version != reached[e.Aggregate.ID]+1 {
			t.Errorf("message %d is version %d of %s, which is at %d", seq, e.Aggregate.Version, e.Aggregate.ID, reached[e.Aggregate.ID])
		}
		reached[e.Aggregate.ID]++
		want := [...]string{"order.created", "order.changed", "order.cancelled"}[e.Aggregate.Version-1]
		if e.Type != want {
			t.Errorf("version %d is a %s, want %s", e.Aggregate.Version, e.Type, want)
		}
	}
	if len(reached) != 8 || reached["order-0"] != 3 || reached["order-7"] != 3 {
		t.Errorf("24 messages make %v, want three versions of eight orders", reached)
	}
}

func TestSchemasHaveTheirShares(t *testing.T) {
	t.Parallel()
	const n = 4000
	for name, schemas := range map[string]publish.Schemas{
		"in place of each other":       {V2: 0.4, V3: 0.1},
		"the third beside the second":  {V2: 0.4, V3: 0.1, Own: true},
		"every other one is the third": {V2: 0.5, V3: 0.5, Own: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := factory()
			f.Schemas, f.Bad = schemas, nil
			counts := map[int]float64{}
			all := events(t, f, n)
			for i, e := range all {
				counts[e.SchemaVersion]++
				if e.SchemaVersion != envelope.SchemaVersionV3 || !schemas.Own {
					continue
				}
				if before := all[i-1]; before.SchemaVersion != envelope.SchemaVersionV2 || before.Aggregate != e.Aggregate || envelope.KnownType(e.Type) {
					t.Fatalf("message %d is %+v, and the one before it %+v", i, e, before)
				}
			}
			for schema, share := range map[int]float64{1: 1 - schemas.V2 - schemas.V3, 2: schemas.V2, 3: schemas.V3} {
				if got := counts[schema] / n; math.Abs(got-share) > 0.02 {
					t.Errorf("schema %d has the share %.3f, want %.3f", schema, got, share)
				}
			}
		})
	}
}

// BenchmarkMake builds 600-byte messages.
func BenchmarkMake(b *testing.B) {
	f := factory()
	var m broker.Message
	var body []byte
	b.ReportAllocs()
	for seq := int64(0); b.Loop(); seq++ {
		body = f.Make(&m, body, seq, time.Second, time.Second)
	}
}

func TestTheIDsOfAMessageTakeOneAllocation(t *testing.T) { //nolint:paralleltest // it counts those of the whole process
	f := factory()
	var m broker.Message
	var body []byte
	if n := testing.AllocsPerRun(100, func() { body = f.Make(&m, body, 123, time.Second, time.Second) }); n != 1 {
		t.Errorf("%v allocations, want 1", n)
	}
	sku, _ := f.Order(123)
	o, err := envelope.Decode(body)
	if err != nil || o.ID != m.MessageID || o.CorrelationID != "req-123" || o.CausationID != "cmd-123" || o.Aggregate.ID != "order-123" || o.Data.SKU != sku {
		t.Errorf("%+v, %v", o, err)
	}
}
