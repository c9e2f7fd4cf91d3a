terraform {
  required_providers {
    consul = { source = "hashicorp/consul" }
  }
}

variable "east" { type = string }
variable "west" { type = string }

provider "consul" {
  alias   = "east"
  address = var.east
}

provider "consul" {
  alias   = "west"
  address = var.west
}

resource "consul_peering_token" "west" {
  provider  = consul.east
  peer_name = "west"
  meta      = { team = "shop" }
}

resource "consul_peering" "east" {
  provider      = consul.west
  peer_name     = "east"
  peering_token = consul_peering_token.west.peering_token
  meta          = { team = "platform" }
}

data "consul_peering" "east" {
  provider  = consul.west
  peer_name = consul_peering.east.peer_name
}

data "consul_peerings" "all" {
  provider   = consul.east
  depends_on = [consul_peering.east]
}

output "server_addresses" { value = data.consul_peering.east.peer_server_addresses }
output "peers" { value = data.consul_peerings.all.peers[*].name }
