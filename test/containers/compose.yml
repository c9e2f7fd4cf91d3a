# Laid over docker-compose.yml by the test: another base image, and a way out for npm while building.
x-agent: &agent
  build:
    network: host
    args: [BASE]

services:
  consul-1: *agent
  consul-2: *agent
  consul-3: *agent
  client: *agent
