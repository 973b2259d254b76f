name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-latest
    # Its C library is the oldest one that the packages support.
    container: rust:1-bookworm
    timeout-minutes: 90
    strategy:
      matrix:
        arch: [amd64, arm64]
    steps:
      - uses: actions/checkout@v7
      - name: The tag has the version of Cargo.toml
        run: grep -qx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Build
        env:
          ARCH: ${{ matrix.arch }}
        run: |
          apt-get update && apt-get install -y --no-install-recommends libunbound8
          rustup target add aarch64-unknown-linux-gnu
          scripts/package --arch "$ARCH" --out dist
          # Artifacts do not keep the permissions of files.
          tar -cf "dist/image-$ARCH.tar" -C dist image
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          if-no-files-found: error
          path: |
            dist/*.deb
            dist/*.tar.gz
            dist/*.sha256
            dist/image-*.tar

  publish:
    needs: package
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: dist
          merge-multiple: true
      - name: Checksums
        working-directory: dist
        run: cat ./*.sha256 >SHA256SUMS && sha256sum --check SHA256SUMS
      - name: Image for both architectures
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,} version=${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for arch in amd64 arm64; do
            mkdir "$arch" && tar -xf "dist/image-$arch.tar" -C "$arch"
            docker build --platform "linux/$arch" --file packaging/Dockerfile --tag "$image:$version-$arch" "$arch"
            docker push "$image:$version-$arch"
          done
          tags=(--tag "$image:$version")
          [[ $version == *-* ]] || tags+=(--tag "$image:latest")
          docker buildx imagetools create "${tags[@]}" "$image:$version-amd64" "$image:$version-arm64"
      - name: Release
        run: |
          [[ $GITHUB_REF_NAME == *-* ]] && kind=(--prerelease) || kind=()
          gh release create "$GITHUB_REF_NAME" "${kind[@]}" --verify-tag --notes "CHANGELOG.md lists the changes." \
            dist/*.deb dist/*.tar.gz dist/SHA256SUMS
