name: Feature
description: Something that Proconsul cannot do yet.
labels: [enhancement]
body:
  - type: textarea
    attributes:
      label: What are you trying to do?
      description: The task, and how you get by today.
    validations:
      required: true
  - type: textarea
    attributes:
      label: What would help?
      description: If Consul has it, name the endpoint, command or setting.
