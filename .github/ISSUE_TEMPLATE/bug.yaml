name: Bug report
description: Assent has let a step pass, has held one, or has said something wrong.
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What did you do, what did you expect, and what happened?
    validations:
      required: true
  - type: textarea
    id: why
    attributes:
      label: The output of `kubectl assent why` for the set or the node
      description: It quotes the database's messages, so remove what is private.
      render: text
  - type: input
    id: versions
    attributes:
      label: The versions of Assent, Kubernetes and the database
    validations:
      required: true
