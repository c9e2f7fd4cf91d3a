# Settings of this agent. It reads every .hcl and .json file in this folder.
# Afterwards: systemctl enable --now proconsul

data_dir = "/var/lib/proconsul"

# The address at which other agents reach this one.
# bind_addr = "10.0.0.4"

# Some or all servers of the cluster.
# retry_join = ["10.0.0.4", "10.0.0.5", "10.0.0.6"]

# On client agents only: a file from `proconsul invite create`. It names the servers.
# invite_file = "/etc/proconsul/invite"

# On servers only. The key is from `proconsul keygen -cluster`, and secures the cluster. To install it:
#   install -D -g proconsul -m 640 cluster.key /etc/proconsul/cluster.key
# cluster_key_file = "/etc/proconsul/cluster.key"
# server           = true
# bootstrap_expect = 3
# ui_config { enabled = true }
