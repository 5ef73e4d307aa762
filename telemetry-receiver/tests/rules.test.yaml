# Tests of packaging/telemetry-receiver.rules.yaml for `promtool test rules`.
rule_files: [../../packaging/telemetry-receiver.rules.yaml]
evaluation_interval: 30m
tests:
  - name: no report for an hour
    interval: 5m
    input_series:
      # Two receivers share a database. One was restarted and hasn't received a report yet.
      - series: telemetry_receiver_last_report_timestamp_seconds{instance="a", job="receiver"}
        values: 0+300x12 3600x24
      - series: telemetry_receiver_last_report_timestamp_seconds{instance="b", job="receiver"}
        values: 0x36
    alert_rule_test:
      - { eval_time: 2h, alertname: TelemetryReceiverGetsNoReports }
      - eval_time: 3h
        alertname: TelemetryReceiverGetsNoReports
        exp_alerts:
          - exp_labels: { severity: warning, job: receiver }
            exp_annotations: { summary: No telemetry reports have arrived in the last hour }
  - name: the receiver is down for three hours
    interval: 5m
    input_series:
      - series: telemetry_receiver_last_report_timestamp_seconds{instance="a", job="receiver"}
        values: 0+300x12 stale _x35 14700+300x12
    alert_rule_test:
      - { eval_time: 2h, alertname: TelemetryReceiverGetsNoReports }
      - eval_time: 4h
        alertname: TelemetryReceiverGetsNoReports
        exp_alerts:
          - exp_labels: { severity: warning, job: receiver }
            exp_annotations: { summary: No telemetry reports have arrived in the last hour }
      - { eval_time: 5h, alertname: TelemetryReceiverGetsNoReports }
  - name: installations rest on weekends, and a fifth stays away after two weeks
    interval: 5m
    input_series:
      - series: telemetry_receiver_installations{instance="a", job="receiver"}
        values: 1000x1439 500x575 1000x1439 500x575 790x287
      - series: telemetry_receiver_first_time{instance="a", job="receiver"}
        values: 10x4319
    alert_rule_test:
      - { eval_time: 122h, alertname: TelemetryInstallationsDrop }
      - { eval_time: 290h, alertname: TelemetryInstallationsDrop }
      - { eval_time: 170h, alertname: TelemetryInstallationsJump }
      - eval_time: 338h
        alertname: TelemetryInstallationsDrop
        exp_alerts:
          - exp_labels: { severity: warning, job: receiver }
            exp_annotations: { summary: Reporting installations are down by more than 20% from a week ago }
  - name: somebody forges reports
    interval: 5m
    input_series:
      - series: telemetry_receiver_installations{instance="a", job="receiver"}
        values: 1000x2303
      - series: telemetry_receiver_first_time{instance="a", job="receiver"}
        values: 10x2015 600x287
    alert_rule_test:
      - { eval_time: 167h, alertname: TelemetryInstallationsJump }
      - eval_time: 170h
        alertname: TelemetryInstallationsJump
        exp_alerts:
          - exp_labels: { severity: warning, job: receiver }
            exp_annotations: { summary: Reporting installations are up by more than 50% from a week ago }
  - name: counting stops after two days
    interval: 5m
    input_series:
      # The series begins at midnight. A day is rolled up minutes after it ends; the value is that day's start.
      - series: telemetry_receiver_last_counted_day_timestamp_seconds{instance="a", job="receiver"}
        values: -172800 -86400x287 0x863
    alert_rule_test:
      - { eval_time: 24h, alertname: TelemetryReceiverStoppedCounting }
      - { eval_time: 50h, alertname: TelemetryReceiverStoppedCounting }
      - eval_time: 55h
        alertname: TelemetryReceiverStoppedCounting
        exp_alerts:
          - exp_labels: { severity: warning, job: receiver }
            exp_annotations: { summary: The telemetry receiver has not counted yesterday's reports }
