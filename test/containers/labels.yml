# Laid over examples/labels.yml by the test, which cannot pull nginx. The web server of BusyBox knows no registry either.
services:
  agent:
    image: ${IMAGE}
  web:
    image: ${IMAGE}
    command: [sh, -c, 'echo hello >/root/index.html && exec busybox httpd -f -h /root']
  # Compose 2 lists this port twice. Without a check, a one-off container would be healthy.
  plain:
    image: ${IMAGE}
    command: [sleep, infinity]
    expose: ['8500']
    labels: { SERVICE_8500_NAME: plain }
