// Package heapcap has the caps on the heaps of the brokers that spillway starts, which let several share a small machine.
// compose.yml has the same.
package heapcap

// The caps, in MiB.
const (
	Kafka = 512
	NATS  = 256
)
