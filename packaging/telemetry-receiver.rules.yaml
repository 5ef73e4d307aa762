# Alerts for the metrics of `telemetry-receiver serve`, which are at /metrics on the dashboard's address.
groups:
  - name: telemetry-receiver
    rules:
      # Reports come at any time of the day if there are at least some hundred installations. With fewer, allow more hours. Look at the
      # receiver's log, at the proxy, and at the certificate that senders see.
      - alert: TelemetryReceiverGetsNoReports
        expr: time() - max by (job) (telemetry_receiver_last_report_timestamp_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No telemetry report has arrived for an hour
      # The metric is the start of the last counted day, so this alert comes if yesterday is not counted by 05:00 UTC. Reports are still
      # stored, but the dashboard stands still, and old reports are not deleted. The receiver's log says why.
      - alert: TelemetryReceiverStoppedCounting
        expr: time() - max by (job) (telemetry_receiver_last_counted_day_timestamp_seconds) > (48 + 5) * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The telemetry receiver has not counted yesterday's reports
      # Installations count for a week after their last report, so this alert comes a week after the reports stopped. After a release,
      # check whether it changed the reports.
      - alert: TelemetryInstallationsDrop
        expr: >-
          max by (job) (telemetry_receiver_installations)
          < 0.8 * max by (job) (telemetry_receiver_installations offset 1w)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 20% fewer installations report telemetry than a week before
      # Includes first reports, because they may be forged. `telemetry-receiver erase --day DATE --first-time --dry-run` shows how many
      # there are.
      - alert: TelemetryInstallationsJump
        expr: >-
          max by (job) (telemetry_receiver_installations + telemetry_receiver_first_time)
          > 1.5 * max by (job) (telemetry_receiver_installations offset 1w + telemetry_receiver_first_time offset 1w)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 50% more installations report telemetry than a week before
