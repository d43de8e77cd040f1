<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="spillway drill" tests="1" failures="0" skipped="0" time="51.666798239">
  <testcase name="crash-after-commit" classname="spillway.drill" time="51.666798239">
    <system-out>reconnects 49, redelivered 2248, rounds 50, 11400 offered, 11400 applied, 0 parked, 101 duplicates absorbed, 0 lost</system-out>
  </testcase>
</testsuite>
