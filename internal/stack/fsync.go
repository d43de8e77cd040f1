package stack

import (
	"fmt"
	"slices"
	"strings"
)

// confirmsBeforeFsync lists the brokers that by default confirm a message before it is on disk.
// RabbitMQ's quorum queues always fsync first, and ElasticMQ has no disk.
var confirmsBeforeFsync = []string{JetStream, Kafka}

// fsyncServices lists the services that are configured to fsync before they confirm.
func (o Options) fsyncServices() []string {
	if !o.Fsync {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.services()), func(s string) bool { return !slices.Contains(confirmsBeforeFsync, s) })
}

// embeddedConfig returns an embedded file from the compose directory. With fsync, it makes JetStream
// or Kafka fsync every message. Prometheus gets no job for runs. Containers use the result unchanged;
// child processes add their own settings.
func embeddedConfig(file string, fsync bool) (string, error) {
	content, err := composeFiles.ReadFile("compose/" + file)
	if err != nil {
		return "", fmt.Errorf("configure the servers: %w", err)
	}
	text := string(content)
	switch {
	case file == prometheusConfigFile:
		text = runsJob.ReplaceAllString(text, "")
	case !fsync:
	case file == "nats.conf":
		text = strings.Replace(text, `sync_interval: "2m"`, `sync_interval: "always"`, 1)
	case file == "kafka.properties":
		text += "log.flush.interval.messages=1\n"
	}
	return text, nil
}
