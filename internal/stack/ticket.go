package stack

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"spillway/internal/stack/debian"
)

const (
	// ticketPrefix is followed by the time of arrival, so that names sort in the order of the queue.
	ticketPrefix = "spillway-machine.ticket-"
	// maxTicketBytes limits what is read of a ticket: two records, each with a path of at most 4 KiB.
	maxTicketBytes = 64 << 10
	// ticketIdleMax is the time without a poll after which a waiter counts as suspended (Ctrl-Z).
	// Others then pass it, and it has its place again when it resumes.
	ticketIdleMax = 10 * time.Second
)

// ticket is a place in the queue for the machine's lock: a file with MachineUser records, of which
// the last one applies. Only its owner writes it, so users need no shared directory. The owner keeps
// it locked, so a ticket that is not locked is that of a dead process.
type ticket struct {
	file *os.File
	path string
	user MachineUser
}

// takeTicket joins the queue in dir. The ticket gets its name only once it is locked and written.
func takeTicket(dir string, user MachineUser) (*ticket, error) {
	file, err := os.CreateTemp(dir, "spillway-machine.new-")
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, fmt.Sprintf("%s%020d-%s", ticketPrefix, time.Now().UnixNano(), rand.Text()[:8]))
	err = errors.Join(unix.Flock(int(file.Fd()), unix.LOCK_EX), json.NewEncoder(file).Encode(user), file.Chmod(0o644))
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	return &ticket{file: file, path: path, user: user}, nil
}

// touch shows that the waiter is not suspended.
func (t *ticket) touch(now time.Time) {
	_ = os.Chtimes(t.path, now, now) // at worst, it is passed
}

// markHeld records that the owner has the lock. The time is in UTC, so that equal records are equal values.
func (t *ticket) markHeld(now time.Time) {
	t.user.HeldSince = now.UTC()
	_ = json.NewEncoder(t.file).Encode(t.user) // at worst, waiters cannot name the holder
}

func (t *ticket) close() error {
	_ = os.Remove(t.path) // an unlocked ticket is ignored
	return t.file.Close()
}

func listTickets(dir string) []string { return debian.Glob(dir, ticketPrefix+"*") }

// readTicket returns the owner of a ticket, and whether it holds the lock or actively waits for it.
// It removes the ticket of a dead process.
func readTicket(path string, now time.Time) (user MachineUser, inUse bool) {
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0) // anyone can create files here
	if err != nil {
		return user, false
	}
	defer file.Close()
	if unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB) == nil { // shared, so that no reader looks like the owner
		_ = os.Remove(path) // another user's stays
		return user, false
	}
	records := json.NewDecoder(io.LimitReader(file, maxTicketBytes))
	for err == nil {
		err = records.Decode(&user) // a record that is still being written changes nothing
	}
	info, err := file.Stat()
	return user, err == nil && (!user.HeldSince.IsZero() || now.Sub(info.ModTime()) < ticketIdleMax)
}
