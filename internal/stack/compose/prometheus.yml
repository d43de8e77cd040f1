# Prometheus. docker-compose.yml uses this file unchanged. A stack omits the job "spillway", since its runs send their samples.
global:
  scrape_interval: 1s
  scrape_timeout: 1s
  evaluation_interval: 1s
storage:
  tsdb:
    out_of_order_time_window: 15d # the default retention, so that spillway push can send past runs
rule_files: [/etc/prometheus/alerts.yml]
scrape_configs:
  - job_name: spillway # runs on the default port
    scrape_native_histograms: true
    always_scrape_classic_histograms: true # in addition to native ones
    honor_labels: true # keep the instance label of multi-instance runs
    static_configs: [{targets: ["127.0.0.1:9464"]}]
  - job_name: servers # RabbitMQ as a whole
    file_sd_configs:
      - files: ["/servers/*.json"]
        refresh_interval: 1s
  - job_name: queues # RabbitMQ by queue: this family alone is cheap
    metrics_path: /metrics/detailed
    params: {family: [queue_coarse_metrics]}
    file_sd_configs:
      - files: ["/servers/*.json"]
        refresh_interval: 1s
