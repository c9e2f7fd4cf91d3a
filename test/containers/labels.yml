# Laid over examples/labels.yml by the test, which cannot pull nginx. The web server of BusyBox knows no registry either.
services:
  agent:
    image: ${IMAGE}
  web:
    image: ${IMAGE}
    command: [sh, -c, 'echo hello >/root/index.html && exec busybox httpd -f -h /root']
