# Publishes the package and the image when a tag such as v0.1.0 is pushed: see "Releasing" in CONTRIBUTING.md.
# This workflow passes actionlint, but it has not run on GitHub yet.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  pack:
    name: Build the package
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      # npm's provenance needs the repository's address in the manifest, and only a workflow knows it.
      - name: Name the repository in the manifest
        run: |
          address=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
          npm pkg set repository.type=git "repository.url=git+$address.git" "homepage=$address#readme" "bugs.url=$address/issues"
      - run: npm run pack
      - name: Check that the tag names the package's version
        run: test -f "quorate-${GITHUB_REF_NAME#v}.tgz"
      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: quorate-*.tgz

  test:
    needs: pack
    uses: ./.github/workflows/test.yml

  all-tests:
    needs: pack
    uses: ./.github/workflows/all-tests.yml

  # Any program in this job could publish, so it has no checkout and installs nothing.
  package:
    name: Publish the package
    needs: [test, all-tests]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    # npm trusts only this environment, for which the owner can require an approval.
    environment: npm
    permissions:
      # npm exchanges this token for a short-lived right to publish (trusted publishing). In a public repository, it
      # also signs a statement of where the package was built (provenance).
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: package
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - name: Publish
        run: npm publish ./quorate-*.tgz --access public

  image:
    name: Publish the image
    needs: package
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build and push to the repository's container registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          # The name of an image must be in lower case.
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          version=${GITHUB_REF_NAME#v}
          docker build --file deploy/Dockerfile --tag "$image:$version" --tag "$image:latest" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$image:$version" --version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          docker push --all-tags "$image"
