package instances

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// minTokenLength is the minimum length of a token, which puts it beyond brute force.
const minTokenLength = 32

// Token errors.
var (
	ErrShortToken = fmt.Errorf("want at least %d characters, such as the output of `openssl rand -hex 32`", minTokenLength)
	errOtherToken = errors.New("the peer has a different token; use the same token for the lead and all instances")
)

// CheckToken returns an error if the token is too short.
func CheckToken(token string) error {
	if len(token) < minTokenLength {
		return ErrShortToken
	}
	return nil
}

// tlsConfig returns the TLS configuration for both ends. Each derives the same key from the token,
// and accepts only a peer that proves it has that key. There is no CA, and the certificates' names
// and dates are ignored.
func tlsConfig(token string) (*tls.Config, error) {
	if err := CheckToken(token); err != nil {
		return nil, err
	}

	seed, err := hkdf.Key(sha256.New, []byte(token), nil, "spillway instances", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}

	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<32, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}

	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ClientAuth: tls.RequireAnyClientCert, InsecureSkipVerify: true, SessionTicketsDisabled: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if peerKey, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey); ok && peerKey.Equal(key.Public()) {
				return nil
			}
			return errOtherToken
		},
	}, nil
}
