package userservice

import (
	"errors"
	"regexp"
	"strings"

	"spillway/internal/result"
	"spillway/internal/sut/process"
	"spillway/internal/validate/diagnosis"
)

// This file chooses the advice after a failed start. General advice would distract from a specific error.

var (
	// aboutBroker matches an error that a wrong address or a missing queue may have caused.
	aboutBroker = regexp.MustCompile(`(?i)amqp|rabbit|broker|queue|exchange|5672|nats|stream|subject|consumer|connect|refused|dial|host|resolve|address|ENOTFOUND|gaierror`)
	// aboutCodeOrDatabase matches an error of the service's code or database. It overrides aboutBroker, which also
	// matches an error such as "Cannot find module 'amqplib'".
	aboutCodeOrDatabase = regexp.MustCompile(`(?:ModuleNotFound|Import|Syntax|Name|NoClassDefFound|Load)Error|ClassNotFound|Cannot find (?:module|package)|` +
		`can't open file|: (?:command )?not found$|(?i:postgres|psycopg|asyncpg|jdbc|database)|\bpq: |\b5432\b`)
)

// crashedByItself reports whether the service has exited with an error that neither the broker's address nor a missing
// queue has caused.
func crashedByItself(err error, logDir string) bool {
	return errors.Is(err, process.ErrExitedEarly) && isSpecific(result.Joined("; ", process.LoggedError(logDir).Text, lastWords(err)))
}

// isSpecific reports whether the text of an error rules out a wrong broker address and a missing queue.
func isSpecific(text string) bool {
	if text == "" {
		return false
	}
	return !aboutBroker.MatchString(text) || aboutCodeOrDatabase.MatchString(text) || diagnosis.OlderBrokerFix(text) != ""
}

// logsOtherCause reports whether the service, which may still be running, has logged an error of its code or database.
func logsOtherCause(logDir string) bool {
	return aboutCodeOrDatabase.MatchString(process.LoggedError(logDir).Text)
}

// lastWords returns what the service wrote last, if err is that it has failed during its start.
func lastWords(err error) string {
	failed, _ := errors.AsType[process.NotReadyError](err)
	return failed.LastWords
}

// refusalFix returns what to do about the broker's refusal during a start that has failed with err, or "" if the
// refusal says it all. RabbitMQ starts a reply text with the name of its code.
func (ln *launcher) refusalFix(err error) string {
	code, _, _ := strings.Cut(ln.proxies.refusal(), " - ")
	isDenied := code == "ACCESS_REFUSED" || code == "NOT_ALLOWED"
	switch {
	case code == "NOT_FOUND":
		return diagnosis.NotFoundFix
	case isDenied && ln.proxies.tap.ShutOut() && errors.Is(err, process.ErrExitedEarly):
		return ln.vhostRemedy()
	default:
		return diagnosis.OlderBrokerFix(ln.proxies.refusal() + lastWords(err)) // without a proxy, only the service has seen the refusal
	}
}
