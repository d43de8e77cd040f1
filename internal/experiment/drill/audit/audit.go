// Package audit connects the auditor to the run of a random drill: it tells the auditor where the messages are, and records in the result whether
// both accounts agree.
package audit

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
	"spillway/internal/broker/open"
	"spillway/internal/experiment"
	"spillway/internal/experiment/drill"
	"spillway/internal/measure/auditor"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// publishLog is the file of a random drill's publishes, in its folder.
const publishLog = "publishes.log"

// Attach has the auditor make a second account of a run, and compare it with the run's own.
func Attach(o *experiment.Options) {
	log := auditor.NewLog(filepath.Join(o.Dir, publishLog))
	servers, id, path := o.Servers, o.RunID, filepath.Join(o.Dir, publishLog)
	o.Publishes = log
	o.Judged = func(ctx context.Context, res *result.Result, left experiment.Left) {
		err := log.Close()
		where, addressErr := auditedRun(servers, left)
		if err == nil {
			err = addressErr
		}
		where.ID, where.Log = id, path
		account := &auditor.Account{}
		if err == nil {
			account, err = auditor.Audit(ctx, where)
		}
		if err != nil {
			noteNoAccount(res, err)
			return
		}
		noteAccount(res, account.String(), account.Against(res))
	}
}

// auditedRun says where the run's messages are, in addresses that any client understands.
func auditedRun(s experiment.Servers, left experiment.Left) (auditor.Run, error) {
	a := &s.Broker
	r := auditor.Run{
		Postgres: s.Postgres, Schema: left.Schema, Scope: left.Vhost, Queues: left.Queues, Parking: left.Parking, Record: left.Record,
		Credentials: a.Credentials, AllowHosts: a.AllowHosts,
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

func atRabbitMQ(r *auditor.Run, a *open.Address) error {
	broker, err := url.Parse(a.URIs[0])
	if err != nil {
		return errNoAddress // the parser's error quotes its input, and with it a password
	}
	if len(a.Management) == 0 {
		return errNoManagement
	}
	management, err := url.Parse(a.Management[0])
	if err != nil {
		return errNoAddress
	}
	broker.Path, broker.RawPath = "/"+r.Scope, "/"+url.PathEscape(r.Scope)
	if _, given := broker.User.Password(); !given { // as the run's client fills in what is left out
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

// addressOf returns the address of a broker that has no other one beside it, with its login, and how to trust it; nil without TLS.
func addressOf(a *open.Address) (address string, secure *tls.Config, err error) {
	at, err := url.Parse(a.URIs[0])
	if err != nil {
		return "", nil, errNoAddress
	}
	at.User = userOf(at.User, a.Username, a.Password)
	if at.User == nil && a.Password != "" { // a token
		at.User = url.User(a.Password)
	}
	if a.TLS.Given() || strings.HasSuffix(at.Scheme, "tls") || strings.HasSuffix(at.Scheme, "https") {
		secure, err = a.TLS.Load()
	}
	return at.String(), secure, err
}

var (
	errNoAddress    = errors.New("the broker has no address that could be read")
	errNoManagement = errors.New("the auditor reads queues through the management API, and the run has none")
)

// userOf returns the user of an address, with the name and the password that replace those in it.
func userOf(in *url.Userinfo, name, password string) *url.Userinfo {
	own, _ := in.Password()
	if name = cmp.Or(name, in.Username()); name == "" {
		return nil
	}
	return url.UserPassword(name, cmp.Or(password, own))
}

// noteAccount says in the result what account the auditor has made, and in what it differs from the run's own; "" for nothing. Where it does, one of
// the two is wrong, and so is spillway: nothing else that the result says weighs as much.
func noteAccount(res *result.Result, account, differs string) {
	if differs == "" {
		noteAuditor(res, result.Info, "the auditor has the same account: "+account)
		return
	}
	noteAuditor(res, result.Error, "the auditor has another account than the run, which is a defect of spillway: "+differs)
	res.Verdict, res.Run.ExitCode = result.Fail, result.ExitInternal
}

// noteNoAccount says in the result why there is no second account. The first proves less alone than a random drill is to prove.
func noteNoAccount(res *result.Result, err error) {
	noteAuditor(res, result.Error, fmt.Sprintf("no second account could be made: %v", err))
	if res.Run.ExitCode != result.ExitBroken {
		res.Verdict, res.Run.ExitCode = result.Invalid, result.ExitInvalid
	}
}

func noteAuditor(res *result.Result, severity result.Severity, message string) {
	res.Findings = append(res.Findings, result.Finding{Severity: severity, Code: result.CodeAuditor, Message: message})
}

// Disagrees reports whether the auditor had another account of a drill: nothing else fails with this code.
func Disagrees(o *drill.Outcome) bool {
	return o.Status == drill.Fail && o.ExitCode == result.ExitInternal
}
