# Three servers and a client that find each other by name. See docs/containers.md.
x-agent: &agent
  build: .
  init: true
  restart: unless-stopped
  healthcheck:
    # Passes while the agent knows a leader. It needs no token, so it also works with ACLs.
    test: [CMD-SHELL, 'curl -fsS --noproxy "*" http://127.0.0.1:8500/v1/status/leader | grep -q :']
    interval: 10s
    start_period: 30s

x-server: &server
  <<: *agent
  command: >-
    agent -server -ui -bootstrap-expect=3 -client=0.0.0.0
    -retry-join=consul-1 -retry-join=consul-2 -retry-join=consul-3

services:
  consul-1:
    <<: *server
    hostname: consul-1
    volumes: ['consul-1:/consul/data']

  consul-2:
    <<: *server
    hostname: consul-2
    volumes: ['consul-2:/consul/data']

  consul-3:
    <<: *server
    hostname: consul-3
    volumes: ['consul-3:/consul/data']

  client:
    <<: *agent
    hostname: client
    command: >-
      agent -ui -client=0.0.0.0
      -retry-join=consul-1 -retry-join=consul-2 -retry-join=consul-3
    # A restart keeps its services in the catalog. To remove it for good, stop it and use `proconsul force-leave`.
    stop_signal: SIGUSR2
    volumes: ['client:/consul/data']
    ports: ['127.0.0.1:${PROCONSUL_PORT:-8500}:8500']

volumes:
  consul-1:
  consul-2:
  consul-3:
  client:
