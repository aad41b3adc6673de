# Proposes new versions of actions. Tools/packaging/pin updates the images and the tools.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
