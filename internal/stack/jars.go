package stack

import "fmt"

// Versions of the Java servers, which do not report their own. They match the jar lists and the
// images in compose.yml.
const (
	kafkaVersion     = "4.4.0"
	elasticMQVersion = "1.7.1"
)

// jarDirName returns the name of the directory with a service's jars; "" for one that does not run
// on Java.
func jarDirName(service string) string {
	return map[string]string{Kafka: "kafka-" + kafkaVersion, SQS: "elasticmq-" + elasticMQVersion}[service]
}

// jaasConfig returns Kafka's JAAS configuration. It defines the client user, and the server's own
// login at the controller.
func jaasConfig(password string) string {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	return fmt.Sprintf(`%[1]s required username="%[2]s" password="%[3]s" user_%[2]s="%[3]s";`, module, userName, password)
}
