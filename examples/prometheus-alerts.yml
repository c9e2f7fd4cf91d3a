# Alerts for Prometheus. They expect one scrape job per datacenter, whose name begins with "proconsul", and
# `disable_hostname` in the telemetry settings of the agents: see docs/metrics.md.
groups:
  - name: proconsul
    rules:
      - alert: ProconsulNoLeader
        expr: sum by (job) (consul_server_isLeader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The servers of {{ $labels.job }} have no leader: writes and default reads fail'
      # Without any server there is no series to compare. The second line covers targets that discovery has removed.
      - alert: ProconsulServersDown
        expr: >-
          (count by (job) (up{job=~"proconsul.*", job!="proconsul-backups"})
          or count by (job) (max_over_time(consul_server_isLeader[1d])))
          unless count by (job) (consul_server_isLeader)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No server of {{ $labels.job }} answers'
      - alert: ProconsulAgentDown
        expr: up{job=~"proconsul.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The agent {{ $labels.instance }} does not answer'
      - alert: ProconsulServerUnhealthy
        expr: min by (job) (consul_autopilot_healthy) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A server of {{ $labels.job }} is unhealthy; "proconsul operator autopilot state" shows which'
      - alert: ProconsulNoFailureTolerance
        expr: >-
          max by (job) (consul_autopilot_failure_tolerance) == 0
          and max by (job) (consul_members_servers) > 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'The failure of one more server stops {{ $labels.job }}'
      # A rolling restart can change the leader once for each server, and `increase` extrapolates a little beyond that.
      - alert: ProconsulLeaderChanges
        expr: >-
          sum by (job) (round(increase(consul_raft_state_leader[1h])))
          > clamp_min(count by (job) (max_over_time(consul_server_isLeader[1h])), 3)
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} changed its leader {{ $value }} times in an hour'
      - alert: ProconsulWritesSlow
        expr: rate(consul_raft_commitTime_sum[5m]) / rate(consul_raft_commitTime_count[5m]) > 200
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Writes take {{ $value | printf "%.0f" }} ms on {{ $labels.instance }}: check disks and network'
      - alert: ProconsulRequestsFail
        expr: rate(consul_client_rpc_failed[5m]) > 0.05 * rate(consul_client_rpc[5m])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'More than 5 % of the requests to {{ $labels.instance }} fail'
      - alert: ProconsulAgentOverloaded
        expr: consul_runtime_event_loop_delay{quantile="0.99"} > 50
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The agent {{ $labels.instance }} is overloaded'
      - alert: ProconsulMemoryNearlyFull
        expr: consul_runtime_live_bytes > 0.8 * consul_runtime_heap_limit_bytes
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'The server {{ $labels.instance }} ends soon, because the registry needs more memory than it may use'
      # Servers also raise it without a leader. The next alert covers client agents, once for each code.
      - alert: ProconsulAgentInTrouble
        expr: rate(consul_agent_condition_seconds[5m]) > 0.5 and on (job, instance) consul_server_isLeader
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The agent {{ $labels.instance }} reports {{ $labels.code }}; "proconsul info" has the remedy'
      - alert: ProconsulClientsInTrouble
        expr: round(sum by (job, code) (rate(consul_leader_condition_seconds{role="client", severity="action"}[5m]))) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} client agents in {{ $labels.job }} report {{ $labels.code }}; /v1/internal/conditions names them'
      - alert: ProconsulDnsOutdated
        expr: consul_dns_unconfirmed > 60000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'DNS on {{ $labels.instance }} answers with old data, because no server can be reached'
      - alert: ProconsulServiceProtected
        expr: max by (job) (consul_protection_services) > 0
        labels: { severity: critical }
        annotations:
          summary: 'Most instances of {{ $value }} services in {{ $labels.job }} fail, and stay in use only for a limited time'
      - alert: ProconsulProtectionMisconfigured
        expr: max by (job) (consul_protection_misconfigured) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The log of the leader of {{ $labels.job }} names services whose protect- metadata has a problem'
      # A scrape job may attach its own `namespace`, as on Kubernetes. `up` then has it too, and ours is renamed to
      # `exported_namespace`. In these copies, `namespace` is always ours.
      - record: namespace:consul_service_state:relabeled
        expr: >-
          (consul_service_state unless on (job, instance, namespace) up)
          or label_replace(consul_service_state and on (job, instance, namespace) up,
            "namespace", "$1", "exported_namespace", "(.*)")
      - record: namespace:consul_service_healthy_instances:relabeled
        expr: >-
          (consul_service_healthy_instances unless on (job, instance, namespace) up)
          or label_replace(consul_service_healthy_instances and on (job, instance, namespace) up,
            "namespace", "$1", "exported_namespace", "(.*)")
      # These four need `telemetry.catalog_metrics`, and the first three the history of health. Only the leader has the
      # series, so they group by job. docs/monitoring.md defines the states. With `ALERTS`, an alert stays while the service
      # has no healthy instance, and while there is no leader to say that it has recovered.
      - alert: ProconsulServiceDown
        expr: >-
          max by (job, namespace, service_name) (namespace:consul_service_state:relabeled{state="down"}
          or (namespace:consul_service_state:relabeled{state="flapping"} and on (job, namespace, service_name) namespace:consul_service_healthy_instances:relabeled == 0
            unless on (job, namespace, service_name) namespace:consul_service_state:relabeled{state="maintenance"})
          or (ALERTS{alertname="ProconsulServiceDown", alertstate="firing"}
            and on (job, namespace, service_name) namespace:consul_service_state:relabeled{state=~"starting|down|gone"})
          or (ALERTS{alertname="ProconsulServiceDown", alertstate="firing"} unless on (job) namespace:consul_service_state:relabeled))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The service {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.service_name }} in {{ $labels.job }} is down: none of its instances is healthy'
      - alert: ProconsulServiceGone
        expr: >-
          max by (job, namespace, service_name) (namespace:consul_service_state:relabeled{state="gone"}
          or (ALERTS{alertname="ProconsulServiceGone", alertstate="firing"}
            and on (job, namespace, service_name) namespace:consul_service_state:relabeled{state=~"starting|down|gone"})
          or (ALERTS{alertname="ProconsulServiceGone", alertstate="firing"} unless on (job) namespace:consul_service_state:relabeled))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The service {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.service_name }} in {{ $labels.job }} is gone; "proconsul health services" shows why'
      - alert: ProconsulServiceFlapping
        expr: >-
          max by (job, namespace, service_name) (namespace:consul_service_state:relabeled{state="flapping"}
          or (ALERTS{alertname="ProconsulServiceFlapping", alertstate="firing"} unless on (job) namespace:consul_service_state:relabeled))
        labels: { severity: warning }
        annotations:
          summary: 'The service {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.service_name }} in {{ $labels.job }} is flapping; "proconsul health history" shows why'
      - record: namespace:consul_peering_healthy:relabeled
        expr: >-
          (consul_peering_healthy unless on (job, instance, namespace) up)
          or label_replace(consul_peering_healthy and on (job, instance, namespace) up,
            "namespace", "$1", "exported_namespace", "(.*)")
      # Only the leader has the series. With `ALERTS`, the alert stays while there is no leader to say that the link works.
      - alert: ProconsulPeeringDown
        expr: >-
          max by (job, namespace, peer_name) (namespace:consul_peering_healthy:relabeled == 0
          or (ALERTS{alertname="ProconsulPeeringDown", alertstate="firing"} unless on (job) consul_server_isLeader == 1))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The peering {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.peer_name }} of {{ $labels.job }} is down, so its imports may be outdated; "proconsul peering read" shows why'
      - alert: ProconsulCatalogMetricsOmitted
        expr: max by (job) (consul_catalog_metrics_omitted) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Metrics about the services of {{ $labels.job }} are missing; raise telemetry.catalog_metrics_max_series'
      - alert: ProconsulCertificateExpires
        expr: consul_agent_tls_cert_expiry < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'

  # Remove this group if you do not run "proconsul snapshot agent": see docs/recovery.md.
  - name: proconsul-backups
    rules:
      - alert: ProconsulBackupTooOld
        expr: >-
          time() - max by (job) (proconsul_backup_last_success_timestamp_seconds)
          > 2 * max by (job) (proconsul_backup_interval_seconds)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The last good backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old'
      - alert: ProconsulBackupMissing
        expr: absent(proconsul_backup_last_success_timestamp_seconds)
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: No snapshot agent has a good backup
