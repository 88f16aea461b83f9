# A tag like v0.1.0 makes a release: the packages for each system, the container images, and their checksums.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  linux:
    strategy:
      matrix:
        include:
          - {target: x86_64-unknown-linux-musl, runner: ubuntu-24.04}
          - {target: aarch64-unknown-linux-musl, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v7
      - run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring mmdebstrap musl-tools skopeo uidmap umoci
      # Making the image and testing it both need user namespaces.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - uses: azure/setup-helm@v5
        with: {version: v3.17.3}
      - uses: actions/setup-go@v7
        with: {go-version: stable, cache: false}
      - run: CGO_ENABLED=0 go install sigs.k8s.io/kustomize/kustomize/v5@v5.8.1
      - run: rustup target add ${{ matrix.target }}
      - run: ./dist ${{ matrix.target }}
      - run: packaging/try
      - run: packaging/try-image target/${{ matrix.target }}/dist/squall target/packages/squall-image-*.tar.gz
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: target/packages/*
          if-no-files-found: error
  macos:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: {python-version: "3.12"}
      - run: pip install -r packaging/macos/requirements.txt
      - run: rustup target add aarch64-apple-darwin x86_64-apple-darwin
      - run: ./dist aarch64-apple-darwin && ./dist x86_64-apple-darwin
      - uses: actions/upload-artifact@v7
        with:
          name: macos
          path: target/packages/*
          if-no-files-found: error
  macos-packages:
    needs: macos
    strategy:
      matrix:
        runner: [macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: {name: macos, path: packages}
      - run: packaging/try packages
      - run: |
          brew tap-new --no-git local/squall
          packaging/homebrew packages >"$(brew --repository local/squall)/Formula/squall.rb"
          brew install local/squall/squall
          brew test local/squall/squall
  macos-cases:
    uses: ./.github/workflows/macos.yml
  publish:
    needs: [linux, macos-packages, macos-cases]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: packages
          merge-multiple: true
      - run: packaging/homebrew packages "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME" >packages/squall.rb
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --generate-notes packages/*
