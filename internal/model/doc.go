// Package model has what the models of a system share. A model predicts what some settings do in a Scenario, judges that
// in a Verdict, and says what its runs have not shown. There are two, which both use the simulator in package sim:
// workermodel for the built-in workers, and servicemodel for a user's service.
//
// Terms:
//   - An objective is a limit that the user has stated. Other requirements are implied, such as keeping up with the load.
//   - A Miss is a requirement that does not hold, and its Causes say where the late messages spent their time.
//   - A figure is a number that a model predicts.
//   - The margin is the share by which a system may be slower than measured.
//   - A chance failure is an attempt that fails at random, outside an outage.
//
// Invariants:
//   - Every profile key is classified in keys.go.
//   - The same arguments give the same prediction, on any number of CPUs.
//   - Apart from reading the files of runs, nothing here does I/O.
package model
