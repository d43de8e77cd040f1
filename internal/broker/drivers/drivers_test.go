package drivers

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"reflect"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestBroker_opensEveryScheme(t *testing.T) {
	t.Parallel()
	var schema struct {
		Properties struct{ Broker struct{ Enum []string } }
	}
	must.Do(t, json.Unmarshal(profile.Schema(), &schema))
	names := schema.Properties.Broker.Enum
	if len(names) != len(drivers) || names[0] != drivers[0].name {
		t.Fatalf("profiles can name %v, and there are %d drivers", names, len(drivers))
	}
	for _, name := range names {
		d, err := (&Address{Broker: name}).driver()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, scheme := range d.schemes {
			uris := []string{scheme + "://broker.test"}
			b, err := Broker(Address{URIs: uris})
			if err != nil || BrokerName(uris) != name {
				t.Errorf("%s is one of %q, %v; want %s", uris[0], BrokerName(uris), err, name)
				continue
			}
			if messages, _ := b.Hosts(); len(messages) != 1 || messages[0] != "broker.test" {
				t.Errorf("%s leads to %v", uris[0], messages)
			}
			b.Close()
		}
	}
	for _, uri := range []string{"", "http://broker.test", "broker.test"} {
		if got := BrokerName([]string{uri}); got != "" {
			t.Errorf("%q is an address of %s", uri, got)
		}
	}
	if _, err := Broker(Address{Broker: "pigeon", URIs: []string{"amqp://broker.test"}}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a broker without a driver: %v", err)
	}
}

// TestAddress_serializesAllFields covers both encodings: gob for workers, and JSON for a watchdog.
func TestAddress_serializesAllFields(t *testing.T) {
	t.Parallel()
	sent := Address{
		Broker: "b", URIs: []string{"u", "v"}, Management: []string{"m"}, Username: "n", Password: "p", Credentials: "c",
		TLS: admin.TLS{CAFile: "ca", CertFile: "cert", KeyFile: "key", ServerName: "name"}, Scope: "s", AllowHosts: []string{"h"}, Dedicated: true, Timeout: time.Second,
		Run: Run{Isolation: "i", Declare: "d", Management: "m", Prefix: "p", Nodes: 3, ID: "r", MessageID: "id", Heartbeat: time.Second, Kafka: profile.Kafka{Partitions: 2}},
	}
	for i := range reflect.TypeFor[Address]().NumField() {
		if f := reflect.TypeFor[Address]().Field(i); f.Name != "Dial" && reflect.ValueOf(sent).Field(i).IsZero() {
			t.Errorf("%s is not tried", f.Name)
		}
	}
	var pipe bytes.Buffer
	var got, gotJSON Address
	if err := errors.Join(gob.NewEncoder(&pipe).Encode(sent), gob.NewDecoder(&pipe).Decode(&got)); err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("by gob: %+v, %v", got, err)
	}
	text := must.Get(json.Marshal(sent))(t)
	if err := json.Unmarshal(text, &gotJSON); err != nil || !reflect.DeepEqual(gotJSON, sent) {
		t.Errorf("by JSON: %+v, %v", gotJSON, err)
	}
}

func TestManagement_usesBrokerCredentials(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		at              Address
		user, pass, url string
	}{
		"of the address":             {Address{URIs: []string{"amqp://u:p%2Fq@h"}}, "u", "p/q", "http://h:15672"},
		"none, so the usual ones":    {Address{URIs: []string{"amqp://h"}}, "guest", "guest", "http://h:15672"},
		"a password of its own":      {Address{URIs: []string{"amqp://u@h"}, Password: "secret"}, "u", "secret", "http://h:15672"},
		"those of its own address":   {Address{URIs: []string{"amqp://u:p@h"}, Management: []string{"http://m:n@h:1"}}, "", "", "http://m:n@h:1"},
		"an address without any":     {Address{URIs: []string{"amqp://u:p@h"}, Management: []string{"http://h:1"}}, "u", "p", "http://h:1"},
		"a user in place of another": {Address{URIs: []string{"amqps://u:p@h"}, Username: "v", Password: "w"}, "v", "w", "https://h:15671"},
	} {
		at := row.at.WithManagement()
		if c := at.managementConfig(rabbit.Config{Connection: at.connection()}); c.Username != row.user || c.Password != row.pass || c.URL != row.url {
			t.Errorf("%s: %q with %q at %q; want %q with %q at %q", name, c.Username, c.Password, c.URL, row.user, row.pass, row.url)
		}
	}
	two := Address{URIs: []string{"amqp://a", "amqp://b", "amqp://a:2"}}.WithManagement()
	if want := []string{"http://a:15672", "http://b:15672"}; !reflect.DeepEqual(two.Management, want) {
		t.Errorf("a cluster is managed at %v, want %v", two.Management, want)
	}
	if other := (Address{URIs: []string{"nats://h"}}).WithManagement(); other.Management != nil {
		t.Errorf("a broker without a management API has it at %v", other.Management)
	}
}

func TestRabbitMQ_rejectsCredentialsFile(t *testing.T) {
	t.Parallel()
	if _, err := Broker(Address{URIs: []string{"amqp://h"}, Credentials: "user.creds"}); !errors.Is(err, ErrCredentials) {
		t.Errorf("got %v", err)
	}
}
