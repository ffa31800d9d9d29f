version: 2
updates:
  # The modules under test/harness pin the releases that the manual names, so a person moves them.
  - package-ecosystem: gomod
    directories: [/, /config/release/*, /test/tools, /test/tools/*]
    schedule: {interval: weekly}
    groups:
      # controller-runtime works with one minor release of Kubernetes' libraries.
      kubernetes:
        patterns: [k8s.io/*, sigs.k8s.io/*]
      # make lint wants the same OPA in the ACM and in test/tools.
      others:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule: {interval: weekly}
