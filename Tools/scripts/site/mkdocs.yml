# Tools/scripts/documentation builds this site. The navigation comes from the tables in Tools/manual/README.md.
site_name: Leasehold
site_description: Distributed locks and leader election with fencing tokens
site_url: !ENV [SITE_URL, ""]
docs_dir: ../../manual
site_dir: ../../../.build/documentation
use_directory_urls: false
strict: true
hooks: [hooks.py]
extra_css: [style.css]

plugins:
  - search:
      # Also at punctuation, so that a search finds `withLease` in `client.withLease(`.
      separator: '[\s,.:;=()\[\]"/-]+'
      # Keeps stop words in the index, because `get` and `--once-for` contain them. search.js drops them from questions.
      pipeline: []
  - mkdocstrings:
      handlers:
        python:
          paths: [../../clients/python]
          options:
            # The library documents attributes in `#:` comments, and inherits public methods from private classes.
            extensions: [griffe_sphinx, docstrings.py]
            inherited_members: true
            filters: ["!^_"]
            docstring_style: null
            separate_signature: true
            show_attribute_values: false
            show_bases: false
            show_if_no_docstring: true
            show_root_full_path: false
            show_root_heading: true
            show_signature_annotations: true
            show_source: false

validation:
  absolute_links: warn
  anchors: warn
  omitted_files: ignore
  unrecognized_links: warn

theme:
  name: material
  custom_dir: theme
  # Fonts would come from another server.
  font: false
  logo: diagrams/logo.svg
  favicon: diagrams/logo.svg
  features: [content.code.copy, content.tabs.link, navigation.footer, navigation.tabs, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: custom
      accent: custom
      toggle: {icon: material/weather-night, name: Use dark colors}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: custom
      accent: custom
      toggle: {icon: material/weather-sunny, name: Use light colors}

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.tabbed:
      alternate_style: true
  - sane_lists
  - toc:
      permalink: true
      # The same anchors as on a repository host.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
