package recorder

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"spillway/internal/result/journal"
)

const (
	// maxSpoolSize is the limit of the temporary file, in bytes.
	maxSpoolSize = 4 << 30
	// diskReserve is the space, in bytes, that the temporary file leaves free: the broker and the
	// database may be on the same disk.
	diskReserve = 256 << 20
	// queueLength is the maximum number of blocks that can wait for a stalled disk: 8 MiB, or some
	// 200,000 messages.
	queueLength = 128
)

var (
	errSpoolSize = fmt.Errorf("the recording reached its limit of %d GiB", maxSpoolSize>>30)
	errSlowDisk  = errors.New("the disk did not keep up with the recording")
)

// chunk is a full block on its way to the file.
type chunk struct {
	data           []byte
	minSeq, maxSeq int64
}

// droppedRange is the range of messages whose events may have been in dropped blocks. The zero value means
// that no block was dropped.
type droppedRange struct {
	err            error // the first cause
	minSeq, maxSeq int64
}

func (l *droppedRange) affects(seq int64) bool {
	return l.err != nil && l.minSeq <= seq && seq <= l.maxSeq
}

// spool appends blocks to a temporary file, which is created for the first one.
type spool struct {
	dir         string
	limit       int64
	reserve     uint64
	queue       chan chunk
	freeBuffers chan []byte
	stopOnce    sync.Once
	writing     sync.WaitGroup

	// The writing goroutine owns the next four fields until stop returns.
	file *os.File
	size int64
	ends []int64 // offset of the end of each block in the file
	err  error   // the first write error; nothing is written after it

	mu      sync.Mutex
	dropped droppedRange // guarded by mu
}

func newSpool(dir string) *spool {
	s := &spool{dir: dir, limit: maxSpoolSize, reserve: diskReserve, queue: make(chan chunk, queueLength), freeBuffers: make(chan []byte, queueLength)}
	s.writing.Go(s.run)
	return s
}

// buffer returns an empty buffer for a block.
func (s *spool) buffer() []byte {
	select {
	case data := <-s.freeBuffers:
		return data[:0]
	default:
		return make([]byte, 0, blockSize)
	}
}

func (s *spool) recycle(data []byte) {
	select {
	case s.freeBuffers <- data:
	default:
	}
}

// submit queues a block without waiting. It must not be called after stop.
func (s *spool) submit(c chunk) {
	select {
	case s.queue <- c:
	default:
		s.drop(c, errSlowDisk)
		s.recycle(c.data)
	}
}

func (s *spool) drop(c chunk, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dropped.err == nil {
		s.dropped = droppedRange{err: err, minSeq: c.minSeq, maxSeq: c.maxSeq}
	}
	s.dropped.minSeq = min(s.dropped.minSeq, c.minSeq)
	s.dropped.maxSeq = max(s.dropped.maxSeq, c.maxSeq)
}

func (s *spool) run() {
	for c := range s.queue {
		if s.err == nil {
			s.err = s.write(c.data)
		}
		if s.err != nil {
			s.drop(c, s.err)
		}
		s.recycle(c.data)
	}
}

func (s *spool) write(data []byte) error {
	if s.size+int64(len(data)) > s.limit {
		return errSpoolSize
	}
	if s.file == nil {
		file, err := os.CreateTemp(s.dir, ".timelines-")
		if err != nil {
			return err
		}
		s.file = file
		if err := os.Remove(file.Name()); err != nil { // unlinked, so that a killed run leaves nothing
			return err
		}
	}
	if _, err := (journal.ReserveWriter{File: s.file, Reserve: s.reserve}).Write(data); err != nil {
		return err
	}
	s.size += int64(len(data))
	s.ends = append(s.ends, s.size)
	return nil
}

// stop returns when all submitted blocks are written or dropped.
func (s *spool) stop() {
	s.stopOnce.Do(func() { close(s.queue) })
	s.writing.Wait()
}

// scan visits the entries of block i in the file of a stopped spool.
func (s *spool) scan(i int, visit func(seq int64, e *entry)) error {
	var start int64
	if i > 0 {
		start = s.ends[i-1]
	}
	data := s.buffer()[:s.ends[i]-start]
	defer s.recycle(data)
	if _, err := s.file.ReadAt(data, start); err != nil {
		return err
	}
	return decode(data, visit)
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
		s.file = nil
	}
}
