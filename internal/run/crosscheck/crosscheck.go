// Package crosscheck connects the independent auditor to the run of a random drill. It points the
// auditor at the run's queues and tables, and records in the result whether the two accounts agree.
package crosscheck

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/drill/auditor"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run"
)

// publishLog is the file in a random drill's directory that lists its publishes.
const publishLog = "publishes.log"

// Attach makes the auditor compute a second account of a run, and compare it with the run's own.
func Attach(o *run.Options) {
	log := auditor.NewLog(filepath.Join(o.Dir, publishLog))
	servers := o.Servers
	id := o.RunID
	path := filepath.Join(o.Dir, publishLog)
	o.Publishes = log

	o.Judged = func(ctx context.Context, res *result.Result, left run.Leftovers) {
		err := log.Close()
		where, addressErr := auditedRun(servers, left)
		if err == nil {
			err = addressErr
		}

		where.ID = id
		where.LogFile = path
		account := &auditor.Account{}
		if err == nil {
			account, err = auditor.Audit(ctx, where)
		}

		if err != nil {
			noteNoAccount(res, err)
			return
		}

		noteAccount(res, account.String(), account.Diff(res))
	}
}

// auditedRun returns the location of the run's messages, as standard client URLs.
func auditedRun(s run.Servers, left run.Leftovers) (auditor.Run, error) {
	a := &s.Broker
	r := auditor.Run{
		Postgres: s.Postgres, Schema: left.Schema, Scope: left.Vhost, Queues: left.Queues, Parking: left.Parking, ForEachEffect: left.Record,
		CredentialsFile: a.Credentials, AllowHosts: a.AllowHosts,
	}

	var err error
	switch a.Broker {
	case profile.BrokerJetStream:
		r.NATS, r.TLS, err = addressOf(a)
	case profile.BrokerKafka:
		r.Kafka, r.TLS, err = addressOf(a)
	case profile.BrokerSQS:
		r.SQS, r.TLS, err = addressOf(a)
	default:
		err = atRabbitMQ(&r, a)
	}
	return r, err
}

func atRabbitMQ(r *auditor.Run, a *drivers.Address) error {
	broker, err := url.Parse(a.URIs[0])
	if err != nil {
		return errNoAddress // the parser's error would quote the password
	}
	if len(a.Management) == 0 {
		return errNoManagement
	}

	management, err := url.Parse(a.Management[0])
	if err != nil {
		return errNoAddress
	}

	broker.Path = "/" + r.Scope
	broker.RawPath = "/" + url.PathEscape(r.Scope)
	if _, hasPassword := broker.User.Password(); !hasPassword { // the same defaults as the run's client
		broker.User = url.UserPassword(cmp.Or(broker.User.Username(), "guest"), "guest")
	}

	broker.User = userOf(broker.User, a.Username, a.Password)
	management.User = userOf(cmp.Or(management.User, broker.User), a.Username, a.Password)
	r.AMQP, r.Management = broker.String(), management.String()

	if a.TLS != (admin.TLS{}) {
		r.TLS, err = a.TLS.Load()
	}
	return err
}

// addressOf returns the URL, with credentials, of a broker that has no management API, and its TLS
// configuration, which is nil without TLS.
func addressOf(a *drivers.Address) (address string, secure *tls.Config, err error) {
	at, err := url.Parse(a.URIs[0])
	if err != nil {
		return "", nil, errNoAddress
	}

	at.User = userOf(at.User, a.Username, a.Password)
	if at.User == nil && a.Password != "" { // a token
		at.User = url.User(a.Password)
	}
	if a.TLS.IsSet() || strings.HasSuffix(at.Scheme, "tls") || strings.HasSuffix(at.Scheme, "https") {
		secure, err = a.TLS.Load()
	}
	return at.String(), secure, err
}

var (
	errNoAddress    = errors.New("the broker's address is not a valid URL")
	errNoManagement = errors.New("the auditor reads queues through the management API, but the run has no management address")
)

// userOf returns the user info of a URL, with name and password taking precedence if set.
func userOf(in *url.Userinfo, name, password string) *url.Userinfo {
	own, _ := in.Password()
	name = cmp.Or(name, in.Username())
	if name == "" {
		return nil
	}
	return url.UserPassword(name, cmp.Or(password, own))
}

// noteAccount adds the auditor's account to the result. differs describes any difference from the
// run's own account. A difference is a defect in spillway, which overrides any other verdict.
func noteAccount(res *result.Result, account, differs string) {
	if differs == "" {
		noteAuditor(res, result.Info, "the auditor agrees with the run: "+account)
		return
	}
	noteAuditor(res, result.Error, "the auditor disagrees with the run, which is a defect in spillway: "+differs)
	res.Verdict = result.Fail
	res.Run.ExitCode = result.ExitInternal
}

// noteNoAccount records why the auditor failed. A random drill needs both accounts to be
// conclusive.
func noteNoAccount(res *result.Result, err error) {
	noteAuditor(res, result.Error, fmt.Sprintf("the auditor could not check the run: %v", err))
	if res.Run.ExitCode != result.ExitBroken {
		res.Verdict = result.Invalid
		res.Run.ExitCode = result.ExitInvalid
	}
}

func noteAuditor(res *result.Result, severity result.Severity, message string) {
	res.Findings = append(res.Findings, result.Finding{Severity: severity, Code: result.CodeAuditor, What: message})
}
