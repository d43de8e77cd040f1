package process

import (
	"bufio"
	"io"
	"os"
	"regexp"
	"strings"
)

// pollIntervalExceeded matches what Kafka clients log when a consumer has left its group by polling late. The name
// of the setting alone would also match a dump of the configuration, and errors that only guess at their cause.
var pollIntervalExceeded = regexp.MustCompile(strings.Join([]string{
	`maximum poll interval \(\d+ms\) exceeded`, // librdkafka
	`_MAX_POLL_EXCEEDED`,                       // its error code
	`poll timeout has expired`,                 // the Java client
}, "|"))

// ExceededPollInterval reports whether a log of the service's processes in a run's directory says that a Kafka
// consumer has exceeded max.poll.interval.ms.
func ExceededPollInterval(dir string) (exceeded bool) {
	eachLog(dir, func(log *os.File) {
		lines := bufio.NewReaderSize(io.LimitReader(log, maxLog), maxLineBytes)
		for !exceeded {
			line, _, err := lines.ReadLine()
			if err != nil {
				return
			}
			exceeded = pollIntervalExceeded.Match(line)
		}
	})
	return exceeded
}
