// Package worlds tests the account of a run against small random worlds whose truth is known: messages that are published with every outcome and
// again, workers that fail and die, retries, parkings, redrives, and a look at any instant. Some workers are others', who tell little. It holds tests only.
package worlds
