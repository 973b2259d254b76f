# Alerts for Prometheus. docs/guides/monitoring.md says what each means and what to do.
# A scrape without a token has totals instead of the labels that name a zone.
groups:
  - name: grapevine
    rules:
      - alert: GrapevineNodeDown
        expr: up{job="grapevine"} == 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not answer. The other nodes serve its clients." }
      - alert: GrapevineFewNodes
        expr: min by (job) (grapevine_members{state="alive"}) < 2
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "Only one node is left. If it fails, DNS fails." }
      - alert: GrapevineMemberBehind
        expr: max by (member) (grapevine_member_lag_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.member }} has lacked edits for {{ $value | humanizeDuration }}." }
      - alert: GrapevineServiceAddressFree
        expr: sum by (address) (grapevine_service_address_held) == 0
        for: 15s
        labels: { severity: critical }
        annotations: { summary: "No node holds {{ $labels.address }}. Its clients get no answers." }
      - alert: GrapevineServiceAddressTaken
        expr: max by (address) (grapevine_service_address_other_machines) > 0
        for: 15s
        labels: { severity: critical }
        annotations: { summary: "Another machine has {{ $labels.address }} too. Some clients get no answers, or wrong ones." }
      - alert: GrapevineSignaturesExpire
        expr: min by (zone) (grapevine_zone_signatures_expire_timestamp_seconds) - time() < 6 * 86400
        for: 1h
        labels: { severity: critical }
        annotations: { summary: 'The signatures of {{ or $labels.zone "a zone" }} expire in {{ $value | humanizeDuration }}, and no node renews them.' }
      - alert: GrapevineCheckedAddressDown
        expr: >-
          time() - min by (name, address, reason, nodes) (grapevine_check_address_down_timestamp_seconds)
          unless on (name, address) grapevine_check_address_maintenance
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ if $labels.name }}{{ $labels.address }} of {{ $labels.name }} has been down for {{ $value | humanizeDuration }}:
            {{ $labels.reason }}, seen by {{ $labels.nodes }}.{{ else }}A checked address has been down for
            {{ $value | humanizeDuration }}. `grapevine check list` shows it.{{ end }}
      - alert: GrapevineHiddenAddressDown
        expr: max(grapevine_check_hidden_addresses_down) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Checked addresses in views are down: {{ $value }}. `grapevine check list` shows them." }
      - alert: GrapevineCheckedNameDown
        expr: min by (name) (grapevine_check_name_up) == 0 or max(grapevine_check_hidden_names_down) > 0
        for: 15s
        labels: { severity: critical }
        annotations: { summary: 'No address of {{ or $labels.name "a checked name" }} works.' }
      - alert: GrapevineAliasDown
        expr: min by (name) (grapevine_alias_up) == 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: 'The target of {{ with $labels.name }}the alias {{ . }}{{ else }}an alias{{ end }} cannot be resolved, or has no address.' }
      - alert: GrapevineUpstreamStripping
        expr: grapevine_upstreams_stripping > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "An upstream of {{ $labels.instance }} supplies no DNSSEC signatures, so its answers fail." }
      - alert: GrapevineEditsRefused
        expr: increase(grapevine_edits_refused_total[5m]) > 0
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} cannot store edits: its disk may be full." }
      - alert: GrapevineFileHeld
        expr: grapevine_files_held_now > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} zone files on {{ $labels.instance }} wait for a person." }
      - alert: GrapevineConflict
        # Nodes of earlier releases have no zone_contested.
        expr: >-
          max by (zone) (grapevine_zone_conflicts + grapevine_zone_shadowed) > 0
          or max by (zone) (grapevine_zone_contested) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'Edits of {{ or $labels.zone "a zone" }} contradict each other: grapevine conflict list shows them.' }
      - alert: GrapevineAnswersFail
        expr: increase(grapevine_answers_panicked_total[10m]) > 0
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} drops queries because of an error in the program." }
