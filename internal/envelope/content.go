package envelope

import "encoding/json"

// Content is a message that a user's service has made. Its fields are valid only during the call that
// receives it.
type Content struct {
	Published            bool // it is on its way to the broker
	Exchange, RoutingKey string

	MessageID, CorrelationID string
	Headers                  [][2]string // the name and the value of each string or integer
	Body                     []byte

	Persistent        bool
	Type, ContentType string
	HeaderNames       []string // of all headers, whatever their values
}

// At returns the string or the number at a location, or "" if there is none.
func (c *Content) At(p *IDPlace) string {
	if p.Body == nil {
		return p.Find(c.MessageID, c.CorrelationID, c.header, nil)
	}
	value := c.Body
	for _, name := range p.Body {
		value = childOf(value, name)
	}
	var text string
	var number json.Number
	if json.Unmarshal(value, &text) != nil && json.Unmarshal(value, &number) == nil {
		return number.String()
	}
	return text
}

func (c *Content) header(name string) string {
	for _, h := range c.Headers {
		if h[0] == name {
			return h[1]
		}
	}
	return ""
}

// Text returns everything that may name a request.
func (c *Content) Text() string {
	text := make([]byte, 0, len(c.Body)+256)
	text = append(text, c.Body...)
	for _, part := range [...]string{c.MessageID, c.CorrelationID, c.RoutingKey} {
		text = append(append(text, ' '), part...)
	}
	for _, h := range c.Headers {
		text = append(append(text, ' '), h[1]...)
	}
	return string(text)
}
