package standin

import (
	"bytes"
	"io"
	"log"
	"mime"
	"net"
	"slices"
	"strings"

	"github.com/emersion/go-message"
	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// Mail stands in for an SMTP server without TLS. It accepts any login and every mail.
type Mail struct {
	*Tally

	Host, Port string
	listener   net.Listener
	server     *smtp.Server
}

// maxRecipients is ten times what a server must accept (RFC 5321, section 4.5.3.1.8).
const maxRecipients = 1000

// StartMail starts a Mail on a free loopback port.
func StartMail() (*Mail, error) {
	listener, err := listen()
	if err != nil {
		return nil, err
	}
	m := &Mail{Tally: newTally(), listener: listener}
	m.Host, m.Port, _ = net.SplitHostPort(listener.Addr().String()) // it is a TCP address
	s := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &session{tally: m.Tally}, nil }))
	s.Domain = "localhost"
	s.AllowInsecureAuth = true
	s.EnableSMTPUTF8 = true
	s.ErrorLog = log.New(io.Discard, "", 0)
	s.MaxRecipients = maxRecipients
	s.MaxLineLength = MaxBytes
	m.server = s
	go func() { _ = s.Serve(listener) }() // serves until Close
	return m, nil
}

// Close stops the server immediately.
func (m *Mail) Close() error {
	defer func() { _ = m.listener.Close() }() // the server may not have taken it over yet
	return m.server.Close()
}

// session implements smtp.AuthSession.
type session struct {
	tally      *Tally
	recipients []string
}

func (*session) AuthMechanisms() []string             { return []string{sasl.Plain, sasl.Login} }
func (*session) Mail(string, *smtp.MailOptions) error { return nil }
func (*session) Logout() error                        { return nil }
func (s *session) Reset()                             { s.recipients = nil }

func (*session) Auth(mechanism string) (sasl.Server, error) {
	switch mechanism {
	case sasl.Plain:
		return &anyLogin{""}, nil
	case sasl.Login:
		return &anyLogin{"Username:", "Password:"}, nil
	default:
		return nil, smtp.ErrAuthUnknownMechanism
	}
}

// anyLogin implements sasl.Server. It has the challenges that are still to be answered.
type anyLogin []string

func (l *anyLogin) Next(response []byte) (challenge []byte, done bool, err error) {
	if response != nil {
		*l = (*l)[1:]
	}
	if len(*l) == 0 {
		return nil, true, nil
	}
	return []byte((*l)[0]), false, nil
}

func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.recipients = append(s.recipients, to)
	return nil
}

// Data counts a mail. One that repeats the Message-ID is the same mail (RFC 5322, section 3.6.4).
func (s *session) Data(r io.Reader) error {
	data, tooLarge, err := readStart(r)
	if err != nil {
		return err
	}
	mail := decode(data)
	about := strings.Join(slices.Sorted(slices.Values(s.recipients)), " ") + "\n" + mail.subject + "\n"
	e := effect{content: s.tally.hash(about + mail.body), keyed: mail.id != ""}
	if e.keyed {
		e.identity = s.tally.hash(about + mail.id)
	}
	s.tally.add(about+mail.headers+mail.body, e, tooLarge)
	return nil
}

// decoded is a mail without its transfer encodings.
type decoded struct {
	id, subject string
	headers     string // of all parts
	body        string // all parts, without the boundaries, which differ each time
}

// decode returns as much of a mail as can be decoded. Text in an unknown charset stays as it is, which
// keeps an id readable unless that is UTF-16.
func decode(data []byte) decoded {
	mail, _ := message.Read(bytes.NewReader(data))
	if mail == nil { // it has no valid header
		return decoded{body: string(data)}
	}
	var headers, body strings.Builder
	err := mail.Walk(func(_ []int, part *message.Entity, _ error) error {
		for fields := part.Header.Fields(); fields.Next(); {
			headers.WriteString(headerText(fields.Value()) + "\n")
		}
		_, params, _ := part.Header.ContentDisposition() // RFC 2231 may have split a name
		headers.WriteString(params["filename"] + "\n")
		if part.MultipartReader() == nil {
			_, _ = io.Copy(&body, part.Body) // the start of a truncated part is still useful
			body.WriteByte('\n')
		}
		return nil
	})
	if err != nil && body.Len() == 0 {
		body.Write(data)
	}
	return decoded{mail.Header.Get("Message-Id"), headerText(mail.Header.Get("Subject")), headers.String(), body.String()}
}

func headerText(value string) string {
	decoder := mime.WordDecoder{CharsetReader: func(_ string, input io.Reader) (io.Reader, error) { return input, nil }}
	if text, err := decoder.DecodeHeader(value); err == nil {
		return text
	}
	return value
}
