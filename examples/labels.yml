# A web server that is registered because of its labels. See docs/containers.md.
#
#   docker build -t proconsul .
#   export DOCKER_GID=$(stat -c %g /var/run/docker.sock)
#   docker compose -f examples/labels.yml up -d --scale web=3
#   dig @127.0.0.1 -p 8600 +short web.service.consul
services:
  agent:
    image: proconsul
    # A single server in memory. In a cluster, use -retry-join=SERVER instead of -dev, and a volume for /consul/data.
    command: [agent, -dev, -bind=0.0.0.0, -client=0.0.0.0, '-hcl=docker { register = true }']
    environment:
      # The agent does not run as root, so it needs the group that may use the socket.
      CONSUL_GID: ${DOCKER_GID:?set it to the group ID of the Docker socket}
    # Whoever can use this socket controls the host.
    volumes: ['${DOCKER_SOCKET:-/var/run/docker.sock}:/var/run/docker.sock']
    ports: ['127.0.0.1:${HTTP_PORT:-8500}:8500', '127.0.0.1:${DNS_PORT:-8600}:8600/udp']

  web:
    image: nginx
    labels:
      SERVICE_NAME: web
      SERVICE_PORT: '80'
      SERVICE_TAGS: public,v1
      SERVICE_CHECK_HTTP: /
      SERVICE_CHECK_INTERVAL: 1s
