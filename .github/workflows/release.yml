# Publishes the package and the image when a tag such as v0.1.0 is pushed: see "Releasing" in CONTRIBUTING.md.
# This workflow passes actionlint, but it has not run on GitHub yet.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  all-tests:
    uses: ./.github/workflows/all-tests.yml

  package:
    name: Publish the package
    needs: [test, all-tests]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      # npm signs a statement of where the package was built (provenance) with this token.
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 22
          package-manager-cache: false
      - name: Install and build before the token is present, so that no install script can read it
        run: npm run pack
      - name: Publish
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          # npm accepts provenance only from a public repository.
          NPM_CONFIG_PROVENANCE: ${{ !github.event.repository.private }}
        run: |
          registry=$(npm config get registry)
          echo "${registry#https:}:_authToken=\${NPM_TOKEN}" >> ~/.npmrc
          # npm refuses provenance for a package's first version unless the access is stated.
          npm run release -- --access public

  image:
    name: Publish the image
    # The package goes first, because `npm run release` refuses a tag that differs from the version.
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
