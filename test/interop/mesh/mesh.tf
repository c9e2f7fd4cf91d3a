terraform {
  required_providers {
    consul = { source = "hashicorp/consul" }
  }
}

variable "address" { type = string }
provider "consul" { address = var.address }

# Each kind as JSON. The provider compares that with the whole answer, so the empty objects of Consul's answers are here too.

resource "consul_config_entry" "global" {
  kind = "proxy-defaults"
  name = "global"
  config_json = jsonencode({
    Config           = { local_connect_timeout_ms = 1000 }
    AccessLogs       = {}
    Expose           = {}
    MeshGateway      = {}
    TransparentProxy = {}
  })
}

resource "consul_config_entry" "mesh" {
  kind = "mesh"
  name = "mesh"
  config_json = jsonencode({
    TransparentProxy = { MeshDestinationsOnly = false }
    TLS              = { Incoming = { TLSMinVersion = "TLSv1_3" } }
  })
}

resource "consul_config_entry" "shop" {
  kind        = "service-defaults"
  name        = "shop"
  config_json = jsonencode({ Protocol = "http", Expose = {}, MeshGateway = {}, TransparentProxy = {} })
}

resource "consul_config_entry" "resolver" {
  kind = "service-resolver"
  name = consul_config_entry.shop.name
  config_json = jsonencode({
    DefaultSubset  = "v1"
    ConnectTimeout = "15s"
    Subsets        = { v1 = { Filter = "Service.Meta.version == 1" }, v2 = { Filter = "Service.Meta.version == 2" } }
    Failover       = { "*" = { Datacenters = ["dc2"] } }
  })
}

resource "consul_config_entry" "splitter" {
  kind        = "service-splitter"
  name        = consul_config_entry.resolver.name
  config_json = jsonencode({ Splits = [{ Weight = 66.67, ServiceSubset = "v1" }, { Weight = 33.33, ServiceSubset = "v2" }] })
}

resource "consul_config_entry" "router" {
  kind = "service-router"
  name = consul_config_entry.splitter.name
  config_json = jsonencode({
    Routes = [{
      Match       = { HTTP = { PathPrefix = "/new", Methods = ["GET"] } }
      Destination = { ServiceSubset = "v2", RequestTimeout = "1m30s", NumRetries = 2 }
    }]
  })
}

resource "consul_config_entry" "intentions" {
  kind = "service-intentions"
  name = consul_config_entry.shop.name
  config_json = jsonencode({
    Sources = [
      { Name = "web", Precedence = 9, Type = "consul", Permissions = [{ Action = "allow", HTTP = { PathPrefix = "/" } }] },
      { Name = "*", Precedence = 8, Type = "consul", Action = "deny" },
    ]
  })
}

resource "consul_config_entry" "ingress" {
  kind = "ingress-gateway"
  name = "door"
  config_json = jsonencode({
    TLS       = { Enabled = true }
    Listeners = [{ Port = 8080, Protocol = "http", Services = [{ Name = consul_config_entry.shop.name, Hosts = ["shop.example.com"] }] }]
  })
}

resource "consul_config_entry" "terminating" {
  kind        = "terminating-gateway"
  name        = "exit"
  config_json = jsonencode({ Services = [{ Name = "legacy", CAFile = "/etc/ssl/ca.pem", SNI = "legacy.example.com" }] })
}

resource "consul_config_entry" "exported" {
  kind        = "exported-services"
  name        = "default"
  config_json = jsonencode({ Services = [{ Name = "shop", Consumers = [{ Peer = "partner" }] }] })
}

# The resources for single kinds.

resource "consul_config_entry_service_defaults" "cart" {
  name     = "cart"
  protocol = "http"
  # Answers have these three, as Consul's do. With upstream_config, the provider crashes before it sends anything.
  expose { checks = true }
  mesh_gateway { mode = "none" }
  transparent_proxy {
    outbound_listener_port = 0
    dialed_directly        = false
  }
}

resource "consul_config_entry_service_resolver" "cart" {
  name            = consul_config_entry_service_defaults.cart.name
  default_subset  = "v1"
  connect_timeout = "15s"
  request_timeout = "10s"
  subsets {
    name         = "v1"
    filter       = "Service.Meta.version == 1"
    only_passing = true
  }
  load_balancer {
    policy = "maglev"
    hash_policies {
      field       = "header"
      field_value = "x-user"
    }
  }
}

resource "consul_config_entry_service_splitter" "cart" {
  name = consul_config_entry_service_resolver.cart.name
  splits {
    weight         = 100
    service        = "cart"
    service_subset = "v1"
  }
}

resource "consul_config_entry_service_router" "cart" {
  name = consul_config_entry_service_splitter.cart.name
  routes {
    match {
      http { path_prefix = "/shop" }
    }
    destination { service = consul_config_entry.shop.name }
  }
}

resource "consul_config_entry_service_intentions" "cart" {
  name = consul_config_entry_service_defaults.cart.name
  sources {
    name       = "web"
    type       = "consul"
    precedence = 9
    action     = "allow"
  }
}

resource "consul_intention" "db" {
  source_name      = "cart"
  destination_name = "db"
  action           = "allow"
  description      = "Orders"
  meta             = { team = "shop" }
}
