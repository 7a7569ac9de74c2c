# The site that `make docs` builds. It loads nothing from other hosts.
site_name: Suanpan
site_description: A distributed payment-clearing system in Swift
docs_dir: ../../docs
site_dir: ../../.build/site
hooks: [hooks.py]
extra_css: [site.css]

strict: true
validation:
  nav:
    omitted_files: warn
    # The link to the pages of DocC.
    absolute_links: ignore
  links:
    anchors: warn
    absolute_links: warn
    unrecognized_links: warn

theme:
  name: material
  font: false
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark colours}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light colours}

plugins:
  - search
  - swagger-ui-tag:
      filter_files: [reference/openapi.md]
      # The site has no gateway to send requests to.
      supportedSubmitMethods: []

markdown_extensions:
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.superfences:
      # Allows a name after the language of a code block.
      relaxed_headers: true
  - sane_lists
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

# hooks.py makes the pages under repository/.
not_in_nav: |
  /repository/

nav:
  - Start:
      - Overview: README.md
      - getting-started.md
      - operating/local-cluster.md
      - operating/load.md
      - operating/console.md
      - troubleshooting.md
      - glossary.md
  - Test and plan:
      - operating/chaos.md
      - operating/verdicts.md
      - operating/layout.md
      - operating/capacity-planning.md
  - Integrate:
      - test-your-integration.md
      - test-from-a-container.md
      - small-bank.md
      - products.md
  - Operate:
      - operating/deployment.md
      - operating/remote.md
      - operating/docker.md
      - operating/kubernetes.md
      - Participants: operating/participants.md
      - operating/blocks.md
      - operating/monitoring.md
      - Adding and removing nodes: operating/growth.md
      - operating/upgrades.md
      - operating/runbook.md
      - operating/disasters.md
  - Concepts:
      - concepts/clearing.md
      - concepts/settlement.md
      - concepts/gateway.md
      - concepts/abroad.md
      - concepts/oversight.md
      - concepts/performance.md
      - concepts/stability.md
      - concepts/limitations.md
  - Reference:
      - reference/commands.md
      - reference/failures.md
      - reference/files.md
      - reference/scenarios.md
      - reference/journal.md
      - reference/measurements.md
      - reference/plan.md
      - reference/metrics.md
      - reference/rules.md
      - reference/openapi.md
      - reference/client.md
      - Swift API: !ENV SWIFT_REFERENCE
      - reference/iso20022.md
      - reference/iso8583.md
      - reference/protocol.md
      - Formats on disk:
          - reference/log.md
          - reference/entries.md
          - reference/backup.md
          - reference/archive.md
  - Contribute:
      - repository/CONTRIBUTING.md
      - internals/architecture.md
      - internals/consensus.md
      - internals/storage.md
      - internals/ledger.md
      - internals/recovery.md
      - internals/overload.md
      - internals/gateway.md
      - internals/tools.md
      - internals/simulation.md
      - internals/simulation-liveness.md
      - repository/CHANGELOG.md
      - repository/SECURITY.md
