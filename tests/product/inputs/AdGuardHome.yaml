dns:
  port: 53
user_rules:
  - 0.0.0.0 exact.public.net
  - '||b1.public.net^'
filtering:
  rewrites:
    - domain: n0.lan
      answer: 10.0.0.1
schema_version: 29
