# Which client may ask the ACM about what, by a name in its certificate: acm/README.md, "Who may ask".
clients:
  assent-operator:
    clusters: ["*"]
    namespaces: ["*"]
  # The replicas ask each other for previews, lists and streams.
  assent-acm:
    clusters: ["*"]
    namespaces: ["*"]
    read_only: true
