<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="spillway drill" tests="6" failures="2" skipped="2" time="38.27672463">
  <testcase name="steady-load" classname="spillway.drill" time="7.354852521">
    <system-out>160 of 160 applied</system-out>
  </testcase>
  <testcase name="duplicate-delivery" classname="spillway.drill" time="15.988275250000001">
    <failure message="34 messages took effect more than once: message 1 inserted into reservations 2 times, and once in a calm run; record the message id under a unique key in the transaction of the effect, and skip the effect if it is there; messages took effect more than once: duplicate effects: 34, allowed 0; x-seq [1 5 7 16 17 23 25 26 28 37]; first ids 01a2c042-6a7f-7000-acd0-350000000001, 01a2c042-6ae3-7000-acd0-350000000005, 01a2c042-6b15-7000-acd0-350000000007; run `spillway explain drills/duplicate-delivery`"></failure>
    <system-out>34 messages took effect more than once: message 1 inserted into reservations 2 times, and once in a calm run; spillway explain drills/duplicate-delivery 01a2c042-6a7f-7000-acd0-350000000001; spillway drill drills/duplicate-delivery/profile.yaml --only duplicate-delivery</system-out>
  </testcase>
  <testcase name="crash-after-commit" classname="spillway.drill" time="6.790663212">
    <failure message="2 messages took effect more than once: message 42 inserted into reservations 2 times, and once in a calm run; record the message id under a unique key in the transaction of the effect, and skip the effect if it is there; messages took effect more than once: duplicate effects: 2, allowed 0; x-seq [42 43]; first ids 01a2c042-ac48-7000-87c0-0c000000002a, 01a2c042-ac61-7000-87c0-0c000000002b; run `spillway explain drills/crash-after-commit`"></failure>
    <system-out>2 messages took effect more than once: message 42 inserted into reservations 2 times, and once in a calm run; spillway explain drills/crash-after-commit 01a2c042-ac48-7000-87c0-0c000000002a; spillway drill drills/crash-after-commit/profile.yaml --only crash-after-commit</system-out>
  </testcase>
  <testcase name="lost-response" classname="spillway.drill" time="0">
    <skipped message="the service is not given {{dependency}}"></skipped>
  </testcase>
  <testcase name="poison-message" classname="spillway.drill" time="8.142933647">
    <system-out>4 parked in inventory.orders.parking, nothing lost</system-out>
  </testcase>
  <testcase name="reordering" classname="spillway.drill" time="0">
    <skipped message="spillway cannot check whether an older event overwrites a newer one: set service.done.versions to a query for each order&#39;s stored version"></skipped>
  </testcase>
</testsuite>
