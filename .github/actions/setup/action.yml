name: Set up
description: Installs the pinned compiler and the languages of the tests, and restores the compiled dependencies and the downloads of the test clients.

inputs:
  cache:
    description: The name of the cache. Jobs that make the same builds can share one.
    required: true

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$PWD"
        rustup toolchain install
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - uses: actions/setup-node@v5
      with:
        node-version-file: tests/clients/js/package.json
        package-manager-cache: false
    - uses: Swatinem/rust-cache@v2
      with:
        shared-key: ${{ inputs.cache }}
        save-if: ${{ github.ref == 'refs/heads/main' }}
        cache-directories: |
          ~/.cache/pip
          ~/.m2/repository
          ~/.npm
