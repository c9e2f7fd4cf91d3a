# Three servers and a client that find each other by name. See docs/containers.md.
x-agent: &agent
  build: .
  init: true
  restart: unless-stopped
  healthcheck:
    # The leader answers, so whoever passes belongs to a cluster that works. While there is no leader the agent
    # holds the question, up to 7 seconds.
    test: [CMD, proconsul, operator, raft, list-peers]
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
