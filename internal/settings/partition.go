package settings

import (
	"encoding/binary"
	"math"
	"strconv"

	"spillway/internal/envelope"
	"spillway/internal/profile"
)

// Partition returns the function that chooses a message's partition on Kafka, by the hash of its order's id. The function
// is not safe for concurrent use.
func Partition(l *profile.Load) func(seq int64, partitions int) int {
	orderOf := orderOf(l)
	var key []byte
	return func(seq int64, partitions int) int {
		if orderOf != nil {
			seq = orderOf(seq)
		}
		key = strconv.AppendInt(append(key[:0], envelope.OrderIDPrefix...), seq, 10)
		return int(murmur2(key)&math.MaxInt32) % partitions
	}
}

// murmur2 is the 32-bit MurmurHash2, with the seed of Kafka's clients. Only a driver may import one of those.
func murmur2(key []byte) uint32 {
	const seed, multiplier = 0x9747b28c, 0x5bd1e995
	hash := seed ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		word := binary.LittleEndian.Uint32(key) * multiplier
		hash = hash*multiplier ^ (word^word>>24)*multiplier
	}

	if len(key) > 0 {
		var rest [4]byte
		copy(rest[:], key)
		hash = (hash ^ binary.LittleEndian.Uint32(rest[:])) * multiplier
	}

	hash = (hash ^ hash>>13) * multiplier
	return hash ^ hash>>15
}
