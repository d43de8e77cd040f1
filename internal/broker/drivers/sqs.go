package drivers

import (
	"errors"
	"fmt"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/sqs"
)

func openSQS(a *Address) (admin.Broker, error) {
	b, err := sqs.Open(sqs.Config{
		URIs: a.URIs, Username: a.Username, Password: a.Password, CredentialsFile: a.Credentials, TLS: a.TLS, Scope: a.Scope, DialTimeout: a.Timeout, Dial: a.Dial,
		FixedVisibility: a.Run.SQS.FixedVisibility, ID: a.Run.idPlace(),
	}, sqs.Options{Lease: a.Run.lease(), RedrivePolicy: a.Run.SQS.RedrivePolicy})
	if errors.Is(err, sqs.ErrBadCredentials) {
		err = fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	return b, err
}
