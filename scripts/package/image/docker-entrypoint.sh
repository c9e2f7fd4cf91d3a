#!/bin/sh
# The name of the entrypoint in Consul's image, which Compose files and their scripts call.
exec tini -s -- /usr/local/bin/container-entrypoint "$@"
