package settings

import (
	"encoding/binary"
	"math"
	"strconv"

	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/profile"
	"spillway/loadgen/random"
)

// hotKeyStream separates the choice of hot orders from other draws.
const hotKeyStream = 0x686f746b6579

// HasHotKey returns the function that reports whether a message has envelope.HotKey. Like the hash of any other key, that depends
// only on the number of its order.
func HasHotKey(l *profile.Load) func(seq int64) bool {
	orderOf := orderOf(l)
	share := l.HotKeyShare
	return func(seq int64) bool {
		if orderOf != nil {
			seq = orderOf(seq)
		}
		return share > 0 && random.Chance(hotKeyStream, uint64(seq)) < share
	}
}

// KeyOf returns the function that gives a message's key: envelope.HotKey, or the id of its order. The function is not safe for
// concurrent use, and the next call overwrites the key.
func KeyOf(l *profile.Load) func(seq int64) []byte {
	orderOf := orderOf(l)
	hasHotKey := HasHotKey(l)
	key := make([]byte, 0, len(envelope.OrderIDPrefix+"9223372036854775807"))
	return func(seq int64) []byte {
		if hasHotKey(seq) {
			return append(key, envelope.HotKey...)
		}
		if orderOf != nil {
			seq = orderOf(seq)
		}
		return strconv.AppendInt(append(key, envelope.OrderIDPrefix...), seq, 10)
	}
}

// Partition returns the function that chooses a message's partition on Kafka, by the hash of its key. The function is not
// safe for concurrent use.
func Partition(l *profile.Load) func(seq int64, partitions int) int {
	keyOf := KeyOf(l)
	return func(seq int64, partitions int) int { return int(murmur2(keyOf(seq))&math.MaxInt32) % partitions }
}

// Shard is Partition for the shards of order.policy sharded.
func Shard(l *profile.Load) func(seq int64, shards int) int {
	keyOf := KeyOf(l)
	return func(seq int64, shards int) int { return topology.ShardOf(keyOf(seq), shards) }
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
