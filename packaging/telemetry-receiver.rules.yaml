# Alerts for the metrics of `telemetry-receiver serve`, which are served at /metrics on the dashboard address.
groups:
  - name: telemetry-receiver
    rules:
      # With a few hundred installations or more, reports arrive around the clock. With fewer, raise the threshold. If this fires, check
      # the receiver's log, the proxy, and the certificate that senders see. The metric vanishes while the receiver or its database
      # is down, so the rule uses its highest value of the past week.
      - alert: TelemetryReceiverGetsNoReports
        expr: time() - max by (job) (max_over_time(telemetry_receiver_last_report_timestamp_seconds[1w])) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No telemetry reports have arrived in the last hour
      # The metric is the start of the last counted day, so this alert fires if yesterday hasn't been counted by 05:00 UTC. Reports are
      # still stored, but the dashboard isn't updated and expired reports aren't deleted. The receiver's log gives the reason.
      - alert: TelemetryReceiverStoppedCounting
        expr: time() - max by (job) (telemetry_receiver_last_counted_day_timestamp_seconds) > (48 + 5) * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The telemetry receiver has not counted yesterday's reports
      # Installations stay active for a week after their last report, so this alert fires a week after their reports stop. If you
      # recently shipped a release, check whether it changed the reports.
      - alert: TelemetryInstallationsDrop
        expr: >-
          max by (job) (telemetry_receiver_installations)
          < 0.8 * max by (job) (telemetry_receiver_installations offset 1w)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Reporting installations are down by more than 20% from a week ago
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
          summary: Reporting installations are up by more than 50% from a week ago
