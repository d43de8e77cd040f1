<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="spillway drill" tests="2" failures="1" skipped="0" time="15.400311361">
  <testcase name="steady-load" classname="spillway.drill" time="7.5841512269999996">
    <system-out>160 of 160 requests published, 160 applied; phantoms and acceptance not checked</system-out>
  </testcase>
  <testcase name="failed-commit" classname="spillway.drill" time="7.816160134">
    <failure message="8 events had no order: the service publishes before its commit; write the event to an outbox in the transaction of the order, and let a relay publish it; 8 events had no order; publish only what is committed; first ids 01a2c044-2a66-7000-aa4c-1c000000002c, 01a2c044-2b47-7000-aa4c-1c0000000035, 01a2c044-2c41-7000-aa4c-1c000000003f; run `spillway explain producer/failed-commit`"></failure>
    <system-out>8 events had no order: the service publishes before its commit; spillway explain producer/failed-commit 01a2c044-2a66-7000-aa4c-1c000000002c; spillway run producer/failed-commit/profile.yaml</system-out>
  </testcase>
</testsuite>
