#!/usr/bin/env bash
# Starts Debian's Prometheus 3.5 with the arguments for the pinned version. It has a flag instead of the key for native histograms.
set -euo pipefail
config=/etc/prometheus/prometheus.yml
grep -v scrape_native_histograms "$config" >/tmp/prometheus.yml
exec prometheus --enable-feature=native-histograms "${@/$config//tmp/prometheus.yml}"
