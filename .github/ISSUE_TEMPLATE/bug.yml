name: Bug
description: Proconsul does something wrong, or differs from Consul in a way that docs/compatibility.md does not list.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Report vulnerabilities privately, on the Security page. Remove tokens and keys from what you paste.
  - type: textarea
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    attributes:
      label: How to reproduce it
      description: The shortest list of commands, with `proconsul agent -dev` if possible. For a simulator, the seed and the commit.
  - type: textarea
    attributes:
      label: Release and cluster
      description: The output of `proconsul version`, the operating system, the number of servers and client agents, and whether some run Consul.
    validations:
      required: true
  - type: textarea
    attributes:
      label: Settings and logs
      render: text
