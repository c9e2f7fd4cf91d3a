# Secures the cluster of docker-compose.yml. Copy it to docker-compose.override.yml, and see docs/containers.md.
#
# Both values come from the file .env. An agent refuses to start while its value is empty. Compose must accept
# that, because the commands that create the values run in these containers.
x-server: &server
  environment:
    PROCONSUL_CLUSTER_KEY: ${PROCONSUL_CLUSTER_KEY:-}

services:
  consul-1: *server
  consul-2: *server
  consul-3: *server

  client:
    environment:
      PROCONSUL_INVITE: ${PROCONSUL_INVITE:-}
