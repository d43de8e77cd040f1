<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="spillway gate busy" tests="15" failures="2" skipped="6" time="0">
  <testcase name="guarantees" classname="spillway.gate" time="0"></testcase>
  <testcase name="comparable" classname="spillway.gate" time="0"></testcase>
  <testcase name="rates.applied_per_second" classname="spillway.gate" time="0">
    <failure message="fail: 9.1 % lower (limit 4.8 %), down from 797 to 726"></failure>
    <system-out>baseline 797.0172331763724, candidate 725.6338042396965, worse by +9.1 %, allowed 4.8 %</system-out>
  </testcase>
  <testcase name="latency_seconds.service.p50" classname="spillway.gate" time="0">
    <failure message="fail: worse by 10.0 % (limit 5.0 %)"></failure>
    <system-out>baseline 0.040149696481316915, candidate 0.044099554905347046, worse by +10.0 %, allowed 5.0 %</system-out>
  </testcase>
  <testcase name="inbox.wal_bytes_per_message" classname="spillway.gate" time="0">
    <system-out>baseline 696.0380264142578, candidate 701.6251655639318, worse by +0.7 %, allowed 2.0 %</system-out>
  </testcase>
  <testcase name="retry_storm.amplification" classname="spillway.gate" time="0">
    <system-out>baseline 1, candidate 1, worse by 0.0 %, allowed 2.0 %</system-out>
  </testcase>
  <testcase name="latency_seconds.sojourn.p99" classname="spillway.gate" time="0">
    <system-out>baseline 1.8986765756942618, candidate 1.896903979464497, worse by -8.40 ms, allowed 620 ms</system-out>
  </testcase>
  <testcase name="oldest_age_seconds.unsettled.max" classname="spillway.gate" time="0">
    <skipped message="unknown: not measured in any run"></skipped>
  </testcase>
  <testcase name="retry_storm.smoothed_per_second" classname="spillway.gate" time="0">
    <skipped message="unknown: not measured in any run"></skipped>
  </testcase>
  <testcase name="retry_storm.recovery_seconds" classname="spillway.gate" time="0">
    <skipped message="unknown: the profile has no fault"></skipped>
  </testcase>
  <testcase name="latency_seconds.confirm.p99" classname="spillway.gate" time="0">
    <skipped message="unknown: not measured in any run"></skipped>
  </testcase>
  <testcase name="inbox.applied_per_second" classname="spillway.gate" time="0">
    <skipped message="unknown: not measured in any run"></skipped>
  </testcase>
  <testcase name="process.cpu_microseconds_per_message" classname="spillway.gate" time="0">
    <skipped message="info: not judged"></skipped>
    <system-out>baseline 309.15538623466534, candidate 313.07698606034535, worse by +1.0 %, allowed -</system-out>
  </testcase>
  <testcase name="messages.retries_scheduled==0" classname="spillway.gate" time="0"></testcase>
  <testcase name="outcomes" classname="spillway.gate" time="0"></testcase>
</testsuite>
