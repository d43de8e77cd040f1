package draft

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// Framework is what a consumer framework expects of a message, and how its services are usually
// started. draftTemplate inserts the fields from Properties to DoneHint into the profile's YAML as they are.
type Framework struct {
	DefaultQueue string // "" if it has none
	QueueHint    string // where a service names its queue
	Properties   string
	Headers      string // "" for none
	ID           string // value of message.id; "" for the default
	Build        string // an example; "" if there is nothing to build
	Command      string // an example
	Env          string
	DoneHint     string // where a handler finds the message id
	// body is the template of a message. <queue> stands for the name of the queue, as a JSON string.
	body string
	// Suffixes of the extra queues that the framework declares; "" for none.
	retrySuffix, parkingSuffix string
}

// WrapsPayload reports whether a message is a payload in an envelope, and not the arguments of a call.
func (f *Framework) WrapsPayload() bool { return strings.Contains(f.body, fillPayload) }

const (
	jsonProperties = "{content_type: application/json}"
	goBuild        = "[go, build, -o, inventory]"
	genericEnv     = `{AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}` + renameHint
	renameHint     = " # rename them as your service needs; for parts such as {{postgres_host}}: `spillway profile keys service.env`"
	anyPortHint    = " # port 0 is any free one, so that several instances can serve HTTP"
	fillPayload    = `{{fill "a message of your producer, such as {\"order_id\": \"order-{{seq}}\"}"}}`
)

// noFramework is the template for a plain consumer.
var noFramework = Framework{
	Properties: jsonProperties, Build: goBuild, Command: "[./inventory]", DoneHint: "the property message_id",
	Env: genericEnv, body: `{"id": "{{id}}", "order": {{order}}}`,
}

// brokerVariables are the variables by which a service finds its queues on each broker but RabbitMQ.
var brokerVariables = map[string][]string{
	profile.BrokerJetStream: {
		`NATS_URL: "nats://{{broker_host}}:{{broker_port}}" # {{broker}} adds a login, which nats.js ignores in a URL`,
		`STREAM: "{{stream}}"`, `CONSUMER: "{{consumer}}"`, `SUBJECTS: "{{queue}}"`, `PARKING_SUBJECT: "{{parking}}"`,
		"# Uncomment these for a server that needs a login, such as that of `spillway stack up`:",
		`# NATS_USER: "{{broker_user}}"`, `# NATS_PASSWORD: "{{broker_password}}"`,
	},
	profile.BrokerKafka: {
		`KAFKA_BOOTSTRAP_SERVERS: "{{bootstrap_servers}}"`, `KAFKA_GROUP_ID: "{{group}}"`, `TOPIC: "{{queue}}"`, `PARKING_TOPIC: "{{parking}}"`,
		// These are comments, because with them a cluster that is started for the service demands a login too.
		"# Uncomment these for a cluster that needs a login, such as that of `spillway stack up`:",
		`# KAFKA_SECURITY_PROTOCOL: "{{security_protocol}}"`, `# KAFKA_SASL_MECHANISM: "{{sasl_mechanism}}"`,
		`# KAFKA_USER: "{{broker_user}}"`, `# KAFKA_PASSWORD: "{{broker_password}}"`,
	},
	profile.BrokerSQS: {
		`AWS_ENDPOINT_URL: "{{broker}}"`, `AWS_REGION: "{{region}}"`,
		`AWS_ACCESS_KEY_ID: "{{access_key_id}}"`, `AWS_SECRET_ACCESS_KEY: "{{secret_access_key}}"`,
		`AWS_SESSION_TOKEN: "{{session_token}}"`, `QUEUE_URL: "{{queue}}"`, `PARKING_URL: "{{parking}}"`,
	},
}

var frameworks = map[string]Framework{
	// Spring AMQP's Jackson converter takes the type from the listener's parameter, so __TypeId__
	// is needed only with @RabbitHandler.
	"spring": {
		QueueHint: "the queue of its @RabbitListener", Properties: jsonProperties,
		Headers: "{} # with @RabbitHandler, name the class: {__TypeId__: com.example.OrderCreated}",
		Build:   "[mvn, --quiet, package]", Command: "[java, -jar, target/inventory.jar]",
		Env:      `{SPRING_RABBITMQ_ADDRESSES: "{{amqp}}", SPRING_DATASOURCE_URL: "{{jdbc}}", SERVER_PORT: "0"}` + anyPortHint,
		DoneHint: "@Header(AmqpHeaders.MESSAGE_ID)", body: fillPayload,
	},
	// Version 2 of Celery's task protocol (celery.app.amqp.AMQP.as_task_v2). Two workers with one node name
	// would want the same exclusive control queue.
	"celery": {
		DefaultQueue: "celery", Properties: `{content_type: application/json, content_encoding: utf-8, correlation_id: "{{id}}"}`,
		Headers: `{lang: py, task: '{{fill "the name of the task, such as tasks.reserve"}}'}`, ID: "header:id",
		Command: `[celery, -A, tasks, worker, -n, "worker{{instance}}@%h"]`, Env: `{CELERY_BROKER_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}`,
		DoneHint: "self.request.id",
		body: `[[{{fill "the arguments of the task, such as \"order-{{seq}}\", 3"}}], {}, ` +
			`{"callbacks": null, "errbacks": null, "chain": null, "chord": null}]`,
	},
	// The body is a dramatiq.Message. The queue suffixes are those of dramatiq.common.
	"dramatiq": {
		DefaultQueue: "default", Properties: jsonProperties, ID: "body:/message_id", retrySuffix: ".DQ", parkingSuffix: ".XQ",
		Command: "[dramatiq, actors]", Env: genericEnv, DoneHint: "CurrentMessage.get_current_message().message_id",
		body: `{
  "queue_name": <queue>,
  "actor_name": "{{fill "the name of the actor, such as reserve"}}",
  "args": [{{fill "the arguments of the actor, such as \"order-{{seq}}\", 3"}}],
  "kwargs": {},
  "options": {},
  "message_id": "{{id}}",
  "message_timestamp": {{now_ms}}
}`,
	},
	// An event for NestJS's ServerRMQ. A field "id" beside "pattern" and "data" would make it a
	// request that expects a reply. NestJS 12 has no default queue.
	"nestjs": {
		QueueHint: "options.queue of its microservice", Properties: jsonProperties,
		Build: `[sh, -c, "npm ci && npm run build"]`, Command: "[node, dist/main.js]", DoneHint: "context.getMessage().properties.messageId",
		Env: `{AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}", PORT: "0"}` + anyPortHint + "\n " + renameHint,
		body: `{
  "pattern": "{{fill "the pattern of @EventPattern, such as order_created"}}",
  "data": ` + fillPayload + `
}`,
	},
	// The message format of watermill-amqp's DefaultMarshaler.
	"watermill": {
		QueueHint: "the topic of its handler, with NewDurableQueueConfig", Properties: jsonProperties, ID: "header:_watermill_message_uuid",
		Build: goBuild, Command: "[./inventory]", Env: genericEnv, DoneHint: "msg.UUID", body: fillPayload,
	},
}

// FrameworkNames returns the values of --framework, sorted.
func FrameworkNames() []string { return slices.Sorted(maps.Keys(frameworks)) }

// FrameworkOf returns the named framework, or noFramework for "".
func FrameworkOf(name string) (Framework, error) {
	if name == "" {
		return noFramework, nil
	}
	f, known := frameworks[strings.ToLower(name)]
	if !known {
		return f, fmt.Errorf("%w: --framework %q: want one of %s; for any other service, omit it", exit.ErrUsage, name, strings.Join(FrameworkNames(), ", "))
	}
	return f, nil
}
