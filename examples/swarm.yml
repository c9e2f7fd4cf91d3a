# Three servers on three nodes of a Docker Swarm, and a client agent on each of the others. Push the image to a registry
# that all nodes reach, and put its name below; then
#   docker stack deploy -c swarm.yml proconsul
# Services in the network `proconsul_registry` reach the API at http://server:8500.
version: '3.8'

x-agent: &agent
  image: registry.example.org/proconsul:0.13.0
  networks: [registry]
  volumes: ['data:/consul/data']
  # Containers of a swarm have two networks.
  environment: { CONSUL_BIND_INTERFACE: eth0 }
  healthcheck:
    # Any answer counts. Swarm lists only healthy tasks in `tasks.server`, and kills the others, so servers
    # whose check needs a leader never find each other.
    test: [CMD, curl, -s, 'http://127.0.0.1:8500/v1/status/leader']
    interval: 10s
    start_period: 30s

services:
  server:
    <<: *agent
    hostname: 'server-{{.Task.Slot}}'
    command: [agent, -server, -ui, -bootstrap-expect=3, -client=0.0.0.0, -retry-join=tasks.server]
    deploy:
      replicas: 3
      # Each keeps its data on its node.
      placement: { max_replicas_per_node: 1, constraints: [node.labels.proconsul == server] }
      update_config: { parallelism: 1, delay: 30s, order: stop-first }
      restart_policy: { condition: any }

  client:
    <<: *agent
    hostname: '{{.Node.Hostname}}'
    command: [agent, -client=0.0.0.0, -retry-join=tasks.server]
    # An update keeps its services in the catalog. To remove a node for good, drain it and use `proconsul force-leave`.
    stop_signal: SIGUSR2
    deploy:
      mode: global
      placement: { constraints: [node.labels.proconsul != server] }

networks:
  registry:
    driver: overlay
    attachable: true

volumes:
  data:
