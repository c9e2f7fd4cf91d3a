#!/usr/bin/env bash
# Installs programs into .peers/conda/, from conda-forge: Vault, Nomad, Traefik and Terraform, which depend on Consul, and
# MinIO, which stores backups. Kubernetes goes into .peers/kubernetes/. Envoy and gRPC for Python come from PyPI. The
# interop tests run them with Proconsul.
#
#     scripts/get-programs.sh     prints the folder with the programs
set -euo pipefail
cd "$(dirname "$0")/.."

packages=(vault nomad traefik terraform minio-server)
programs=(vault nomad traefik terraform minio)
environment=$PWD/.peers/conda
complete() { for program in "${programs[@]}"; do [ -x "$environment/bin/$program" ] || return 1; done; }
if ! complete; then
  command -v micromamba >/dev/null || { echo 'get-programs: micromamba is missing; see https://mamba.readthedocs.io' >&2; exit 1; }
  micromamba create --yes --quiet --prefix "$environment" --channel conda-forge "${packages[@]}" >&2
fi
complete || { echo "get-programs: the packages do not hold all of ${programs[*]}" >&2; exit 1; }

# Terraform's provider for Consul, in the layout that `terraform init -plugin-dir` reads.
providers=$PWD/.peers/terraform-providers
if [ ! -d "$providers/plugins/registry.terraform.io/hashicorp/consul" ]; then
  micromamba create --yes --quiet --no-deps --prefix "$providers" --channel conda-forge terraform-provider-consul >&2
fi

# The Prometheus from get-peers.sh is too old to name a namespace.
if [ ! -x .peers/prometheus/bin/prometheus ]; then
  micromamba create --yes --quiet --no-deps --prefix "$PWD/.peers/prometheus" --channel conda-forge 'prometheus>=2.28' >&2
fi

scripts/get-kubernetes.sh

envoy=$(scripts/get-envoy.sh)
ln -sfr "$envoy" "$environment/bin/envoy"

grpcio_version=1.86.1
if [ ! -d ".peers/grpcio/grpcio-$grpcio_version.dist-info" ]; then
  rm -rf .peers/grpcio
  python3 -m pip install --quiet --only-binary :all: --target .peers/grpcio "grpcio==$grpcio_version" >&2
fi
echo "$environment/bin"
