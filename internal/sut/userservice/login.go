package userservice

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/sut/process"
)

// This file recognises a service that cannot log in to a broker other than RabbitMQ. No proxy sees that, so the evidence
// is in the service's log.

// hostedLogins has, by broker, what its clients log if they are refused, and the placeholders that make a login.
var hostedLogins = map[string]struct {
	product, placeholders string
	refusal               *regexp.Regexp
}{
	profile.BrokerJetStream: {
		"NATS server", "{{broker_user}} and {{broker_password}}, or the URL {{broker}}, which has both,",
		regexp.MustCompile(`(?i)authorization[ _]?violation`),
	},
	// Kafka disconnects a client that skips SASL, and the Java client logs no more than that.
	profile.BrokerKafka: {
		"Kafka", "{{security_protocol}}, {{sasl_mechanism}}, {{broker_user}} and {{broker_password}}",
		regexp.MustCompile(`(?i)SASL[ _]?(?:authentication|state)|Bootstrap broker .* disconnected`),
	},
}

var errLoginRefused = errors.New("the broker refused the service's login")

// loginPoll is how often the log of a starting service is searched.
const loginPoll = 500 * time.Millisecond

// lacksLogin reports whether the broker has a login that the profile does not pass on. The service may have its own.
func (ln *launcher) lacksLogin(hosting admin.Hosting) bool {
	_, hasLogins := hostedLogins[ln.Profile.Broker]
	address, _ := hosting.Address()
	return hasLogins && address.User != nil && !ln.Profile.Service.UsesBrokerLogin()
}

// loginAdvice says how to give the service the broker's login.
func (ln *launcher) loginAdvice(hosting admin.Hosting) string {
	const orOwnBroker = ", or run without --uri and after `spillway stack down`"
	login := hostedLogins[ln.Profile.Broker]
	if !ln.lacksLogin(hosting) {
		return "make its client use {{broker_user}} and {{broker_password}}, since some ignore a login in a URL" + orOwnBroker
	}
	return "this " + login.product + " needs a login, but the profile gives the service none; add " + login.placeholders + " to service.env" + orOwnBroker
}

// loggedRefusal quotes the line in which the service has logged that the broker refused its login, or returns "".
func (ln *launcher) loggedRefusal(logDir string) string {
	if login, hasLogins := hostedLogins[ln.Profile.Broker]; hasLogins {
		return process.LoggedLine(logDir, login.refusal)
	}
	return ""
}

// awaitRefusedLogin returns an error once the service has been refused for shutOutTimeout and none of its clients has
// logged in, or nil when ctx is done.
func (ln *launcher) awaitRefusedLogin(ctx context.Context, hosting admin.Hosting, logDir string) error {
	began := time.Now()
	for admitted := began; broker.Wait(ctx, loginPoll); {
		switch refusal := ln.loggedRefusal(logDir); {
		case refusal == "":
			admitted = time.Now()
		case time.Since(admitted) >= shutOutTimeout && !ln.mayHaveLoggedIn(ctx, hosting, began):
			return fmt.Errorf("%w, as its log says: %s", errLoginRefused, refusal)
		}
	}
	return nil
}

// mayHaveLoggedIn asks the broker. If that does not tell, a service that was given the login may have used it.
func (ln *launcher) mayHaveLoggedIn(ctx context.Context, hosting admin.Hosting, since time.Time) bool {
	if lister, ok := hosting.(admin.Admitting); ok {
		if admitted, err := lister.HasAdmitted(ctx, time.Since(since)); err == nil {
			return admitted
		}
	}
	return !ln.lacksLogin(hosting)
}
