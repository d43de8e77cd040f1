package postgres_test

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
)

// pooler is a fake connection pooler: its backend PIDs differ from those reported to the client,
// and it accepts few startup parameters (pgbouncer rejects those that it does not track). In shared
// mode, all clients use one session.
type pooler struct {
	mu     sync.Mutex // guards path
	path   string
	shared bool
}

func (p *pooler) serve(t *testing.T) (uri string) {
	t.Helper()
	l := listen(t)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	serve(t, l, func(conn net.Conn) { clients.Go(func() { p.greet(conn) }) })
	return "postgres://u:hush@" + l.Addr().String() + "/d?sslmode=disable"
}

func (p *pooler) greet(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	client := pgproto3.NewBackend(conn, conn)
	first, err := client.ReceiveStartupMessage()
	if err != nil {
		return
	}
	start, ok := first.(*pgproto3.StartupMessage)
	if !ok {
		return
	}
	for name := range start.Parameters {
		if name != "user" && name != "database" && name != "application_name" {
			client.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "08P01", Message: "unsupported startup parameter: " + name})
			_ = client.Flush()
			return
		}
	}
	client.Send(&pgproto3.AuthenticationOk{})
	client.Send(version("18.6"))
	client.Send(&pgproto3.BackendKeyData{ProcessID: 1, SecretKey: []byte{0, 0, 0, 1}})
	client.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	own := p
	if !p.shared {
		own = &pooler{}
	}
	query := ""
	for {
		switch message := receive(client).(type) {
		case nil, *pgproto3.Terminate:
			return
		case *pgproto3.Parse:
			query = message.Query
		case *pgproto3.Bind:
			own.answer(client, query, message.Parameters)
		case *pgproto3.Sync:
			client.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		}
	}
}

// answer treats every parameter as a search_path, and responds with that path or the backend PID.
func (p *pooler) answer(client *pgproto3.Backend, query string, parameters [][]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(parameters) > 0 {
		p.path = string(parameters[0])
	}
	value := p.path
	if strings.Contains(query, "pg_backend_pid") {
		value = "2"
	}
	client.Send(&pgproto3.ParseComplete{})
	client.Send(&pgproto3.BindComplete{})
	client.Send(&pgproto3.RowDescription{Fields: []pgproto3.FieldDescription{{Name: []byte("x"), DataTypeOID: 25, DataTypeSize: -1}}})
	client.Send(&pgproto3.DataRow{Values: [][]byte{[]byte(value)}})
	client.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
}

func TestOpen_pooler(t *testing.T) {
	t.Parallel()
	db, err := postgres.Open(t.Context(), postgres.Config{URI: (&pooler{}).serve(t), Schema: "s", ConnectTimeout: postgrestest.Timeout})
	if err != nil {
		t.Fatalf("a pool by session: %v", err)
	}
	db.Close()
	_, err = postgres.Open(t.Context(), postgres.Config{URI: (&pooler{shared: true}).serve(t), Schema: "s", ConnectTimeout: postgrestest.Timeout})
	if err == nil || !strings.Contains(err.Error(), "pool_mode=session") {
		t.Errorf("a pool by transaction: %v, want a refusal that says what helps", err)
	}
}
