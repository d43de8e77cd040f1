package retry

import (
	"sync"
	"time"
)

// TokenSettings configures a retry budget that all messages share. When many messages fail at once,
// per-message budgets multiply the load. This budget limits retries to a fraction of first
// attempts, plus a floor so that low traffic can still retry (M. Eriksen's RetryBudget in Finagle;
// Google's SRE book, chapter 21).
type TokenSettings struct {
	Ratio float64 // retries allowed per first attempt in the last TokenWindow; 0 disables the budget
	Floor float64 // additional retries per second
	Defer bool    // a retry that exceeds the budget waits in the last tier instead of being parked
}

// TokenWindow is the sliding window over which first attempts and retries are counted.
const TokenWindow = tokenSlots * tokenSlot

const (
	tokenSlots = 10
	tokenSlot  = time.Second
)

// Tokens tracks a shared retry budget. It is safe for concurrent use. Times are offsets on one time
// base and may be slightly out of order.
type Tokens struct {
	settings TokenSettings

	mu    sync.Mutex // guards slots
	slots [tokenSlots]tokenCount
}

// tokenCount counts the first attempts and the retries in one time slot. number is the slot's start
// divided by tokenSlot.
type tokenCount struct {
	number        int64
	firstAttempts int
	retries       int
}

// NewTokens returns a budget. If the ratio is 0 it returns nil, which allows every retry.
func NewTokens(s TokenSettings) *Tokens {
	if s.Ratio == 0 {
		return nil
	}
	return &Tokens{settings: s}
}

// First records the first attempt of a message, which earns Ratio tokens for retries.
func (t *Tokens) First(now time.Duration) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.slot(now).firstAttempts++
}

// Spend takes a token for a retry, and reports whether there was one.
func (t *Tokens) Spend(now time.Duration) bool {
	if t == nil {
		return true
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	current := t.slot(now)
	firstAttempts := 0
	retries := 0
	for _, s := range t.slots {
		if s.number > current.number-tokenSlots {
			firstAttempts += s.firstAttempts
			retries += s.retries
		}
	}

	if float64(retries+1) > t.settings.Ratio*float64(firstAttempts)+t.settings.Floor*TokenWindow.Seconds() {
		return false
	}

	current.retries++
	return true
}

// slot returns the counts of the time slot that contains now. The slots form a ring: an entry left
// from an earlier round is reset, and one that a later round has taken over is returned as it is.
func (t *Tokens) slot(now time.Duration) *tokenCount {
	number := int64(now / tokenSlot)
	s := &t.slots[number%tokenSlots]
	if s.number < number {
		*s = tokenCount{number: number}
	}
	return s
}

// Over returns what to do instead of the retry d when it is over the shared budget (see Tokens):
// park the message or, with s.Defer, send it to the last tier.
func (b *Budget) Over(d Decision, s TokenSettings) Decision {
	if !s.Defer {
		return park(BudgetExhausted)
	}
	tier := b.Tiers[len(b.Tiers)-1]
	if tier.Name == d.Tier {
		return d
	}
	return Decision{Tier: tier.Name, Key: tier.Routes[0].Key, Delay: tier.Routes[0].Delay}
}
