package profile

import (
	"regexp"
	"slices"
	"strings"
)

// celeryMonitoring are the exchanges on which a Celery 5 worker sends heartbeats and control messages by default
// (celery.events.event.EVENT_EXCHANGE_NAME, kombu.pidbox.Mailbox).
var celeryMonitoring = []string{"celeryev", "celery.pidbox", "reply.celery.pidbox"}

// ExemptEvents returns a test for the events that a drill does not compare with a run without faults: those of
// service.best_effort, and those of service.done.event, which has rules of its own.
func (s *UserService) ExemptEvents() func(exchange, key string) bool {
	var patterns []string
	for _, entry := range slices.Concat(s.BestEffort, celeryMonitoring) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(entry), `\*`, ".*")
		patterns = append(patterns, pattern, pattern+"/.*")
	}
	if done := &s.Done.Event; done.Exchange != "" {
		key := strings.NewReplacer(`\*`, `[^.]*`, `\.#`, `(?:\..*)?`, `#\.`, `(?:.*\.)?`, "#", ".*").Replace(regexp.QuoteMeta(done.RoutingKey))
		patterns = append(patterns, regexp.QuoteMeta(done.Exchange)+"/"+key)
	}
	exempt := regexp.MustCompile(strings.ToValidUTF8("^(?:"+strings.Join(patterns, "|")+")$", "?"))
	return func(exchange, key string) bool { return exempt.MatchString(exchange + "/" + key) }
}
