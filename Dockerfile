# What builds the program: Debian or Ubuntu with npm, and the Node.js that package.json asks for.
ARG BASE=node:26-slim
FROM ${BASE} AS build

# tini ends what programs leave behind; health checks of Compose files call curl, wget, jq, nc and pgrep.
ARG TOOLS="busybox curl jq nc.openbsd pgrep setpriv strip tini"
RUN for tool in $TOOLS; do command -v "$tool" || missing=1; done; [ -z "$missing" ] || \
  { apt-get update && apt-get install --yes --no-install-recommends binutils busybox ca-certificates curl jq netcat-openbsd procps tini; }

WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
# The executable embeds the Node.js of the base image.
RUN node --import ./bin/check-node.mjs scripts/image.ts /image busybox curl jq nc.openbsd pgrep setpriv tini \
  && scripts/package/image/lay-out.sh /image

# The program and a few tools. The entrypoint becomes the user node, or consul over Consul's data.
FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# As in Consul's image: state, and files that every agent reads.
VOLUME /consul/data
# Requests between agents, gossip, peers, HTTP, DNS.
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8303 8500 8600 8600/udp
ENTRYPOINT ["tini", "-s", "--", "/usr/local/bin/container-entrypoint"]
CMD ["agent", "-dev", "-client=0.0.0.0"]
