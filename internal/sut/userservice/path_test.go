package userservice

import (
	"encoding/json"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/observe/queues"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/account"
)

func TestAddQueuesOnPath_recordsLimitsOfProduction(t *testing.T) {
	t.Parallel()
	path := &result.MessagePath{Parking: "parked"}
	addQueuesOnPath(path, []queues.Queue{
		{Role: account.InWork, Queue: admin.Queue{Name: "work", MaxLength: new(int64(1))}},
		{Role: account.InTier, Queue: admin.Queue{Name: "wait", TTL: 3 * time.Second, DeclaredTTL: 5 * time.Minute, MaxLength: new(int64(500))}},
		{Role: account.InParking, Queue: admin.Queue{Name: "parked", MaxLengthBytes: new(int64(9000))}},
	}, []result.ShortenedQueue{{Name: "wait", ProductionTTLSeconds: 30, TTLSeconds: 3}})
	const want = `{"body_bytes":0,"retry":null,"parking":"parked",` +
		`"retry_queues":[{"name":"wait","limits":{"ttl_seconds":30,"max_length":500},"declared_ttl_seconds":300}],"parking_limits":{"max_length_bytes":9000}}`
	if got := string(must.Get(json.Marshal(path))(t)); got != want {
		t.Errorf("got %s", got)
	}
}
