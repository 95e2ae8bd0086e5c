name: Set up
description: Installs the pinned compiler, and restores the compiled dependencies and the downloads of the test clients.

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
    - uses: Swatinem/rust-cache@v2
      with:
        shared-key: ${{ inputs.cache }}
        save-if: ${{ github.ref == 'refs/heads/main' }}
        cache-directories: |
          ~/.cache/pip
          ~/.m2/repository
          ~/.npm
