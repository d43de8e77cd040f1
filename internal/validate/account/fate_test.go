package account_test

import (
	"testing"

	"spillway/internal/broker"
	"spillway/internal/validate/account"
)

func TestFate(t *testing.T) {
	t.Parallel()
	confirmed := account.Entry{Offered: true, Outcome: broker.Confirmed}
	for name, row := range map[string]struct {
		entry   account.Entry
		effects int64
		want    account.Fate
	}{
		"applied":         {confirmed, 1, 0},
		"never offered":   {account.Entry{}, 0, 0},
		"found nowhere":   {confirmed, 0, account.FateLost},
		"shed":            {account.Entry{Offered: true, Shed: true}, 0, account.FateShed},
		"nacked":          {account.Entry{Offered: true, Outcome: broker.Nacked}, 0, account.FateRejected},
		"returned":        {account.Entry{Offered: true, Outcome: broker.Returned}, 0, account.FateRejected},
		"never confirmed": {account.Entry{Offered: true, Outcome: broker.Unknown}, 0, account.FateUnknown},
	} {
		truth := account.NewTruth(1)
		if row.effects > 0 {
			truth.Effects(0, row.effects, 0)
		}

		log := account.Log{Offered: 1, Publishes: 1, Entry: func(int64) account.Entry { return row.entry }}
		a := log.Account(truth)
		if got := log.Fate(0, truth, &a); got != row.want {
			t.Errorf("%s: fate %d, want %d", name, got, row.want)
		}
	}
}

func TestFate_ofAMessageThatTheAuditFinds(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		find func(*account.Truth)
		want account.Fate
	}{
		"in the parking queue": {func(truth *account.Truth) { truth.Stored(0, account.InParking) }, account.FateParked},
		"in the work queue":    {func(truth *account.Truth) { truth.Stored(0, account.InWork) }, account.FateQueued},
		"given up":             {func(truth *account.Truth) { truth.GivenUpIn("work", 0, account.InWork) }, account.FateGivenUp},
	} {
		truth := account.NewTruth(1)
		row.find(truth)

		log := account.Log{Offered: 1, Publishes: 1, Entry: func(int64) account.Entry { return account.Entry{Offered: true, Outcome: broker.Confirmed} }}
		a := log.Account(truth)
		if got := log.Fate(0, truth, &a); got != row.want {
			t.Errorf("%s: fate %d, want %d", name, got, row.want)
		}
	}
}
